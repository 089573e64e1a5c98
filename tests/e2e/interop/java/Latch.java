// SPDX-License-Identifier: Apache-2.0
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderLatchListener;
import org.apache.curator.retry.RetryForever;
import org.apache.zookeeper.CreateMode;

/** Holds a leader latch, writes below /news, and prints each change of its connection or leadership. */
final class Latch {
    public static void main(String[] arguments) throws Exception {
        CuratorFramework client = CuratorFrameworkFactory.newClient(arguments[0], new RetryForever(100));
        client.getConnectionStateListenable().addListener((_, state) -> System.out.println(state));
        client.start();
        LeaderLatch latch = new LeaderLatch(client, "/latch");
        latch.addListener(new LeaderLatchListener() {
            @Override
            public void isLeader() {
                System.out.println("leads");
            }

            @Override
            public void notLeader() {
                System.out.println("does not lead");
            }
        });
        latch.start();
        latch.await();
        while (true) {
            client.create().withMode(CreateMode.PERSISTENT_SEQUENTIAL).forPath("/news/");
            Thread.sleep(10);
        }
    }
}
