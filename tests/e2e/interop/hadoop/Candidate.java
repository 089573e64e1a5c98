// SPDX-License-Identifier: Apache-2.0
import java.util.List;
import org.apache.hadoop.ha.ActiveStandbyElector;
import org.apache.zookeeper.ZooDefs;

/** Candidate HOSTS NAME: joins the election that NameNodes and ResourceManagers use, and prints its states. */
public class Candidate implements ActiveStandbyElector.ActiveStandbyElectorCallback {
    public static void main(String[] args) throws Exception {
        ActiveStandbyElector elector = new ActiveStandbyElector(
                args[0], 15000, "/hadoop-ha/cluster", ZooDefs.Ids.OPEN_ACL_UNSAFE, List.of(), new Candidate(), 10, null);
        elector.ensureParentZNode();
        elector.joinElection(args[1].getBytes());
        Thread.currentThread().join();
    }

    public void becomeActive() {
        System.out.println("state: active");
    }

    public void becomeStandby() {
        System.out.println("state: standby");
    }

    public void enterNeutralMode() {
        System.out.println("state: neutral");
    }

    public void notifyFatalError(String message) {
        System.out.println("state: failed, " + message);
    }

    public void fenceOldActive(byte[] name) {
        System.out.println("state: fencing " + new String(name));
    }
}
