// SPDX-License-Identifier: Apache-2.0
import com.sun.net.httpserver.HttpServer;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryUntilElapsed;

/** A Curator client with the default settings that holds a lock. Like the other programs, it reports on port 8000. */
public class CuratorClient {
    /** Writes a znode, and then returns the client's address and the sessions that own the lock. */
    static String report(CuratorFramework client, String lock) {
        String address = client.getZookeeperClient().getCurrentConnectionString();
        try {
            client.setData().forPath(lock, new byte[] {1});
            var owners = new ArrayList<Long>();
            for (String entry : client.getChildren().forPath(lock)) {
                owners.add(client.checkExists().forPath(lock + "/" + entry).getEphemeralOwner());
            }
            return String.format("{\"address\": \"%s\", \"owners\": %s}", address, owners);
        } catch (Exception error) {
            return String.format("{\"address\": \"%s\", \"error\": \"%s\"}", address, error.getClass().getSimpleName());
        }
    }

    public static void main(String[] arguments) throws Exception {
        String lock = "/curator/" + System.getenv("HOSTNAME");
        CuratorFramework client = CuratorFrameworkFactory.newClient(System.getenv("HOSTS"), new RetryUntilElapsed(60000, 500));
        client.start();
        new InterProcessMutex(client, lock).acquire();

        HttpServer server = HttpServer.create(new InetSocketAddress(8000), 0);
        server.createContext("/report", exchange -> {
            byte[] body = report(client, lock).getBytes();
            exchange.sendResponseHeaders(200, body.length);
            exchange.getResponseBody().write(body);
            exchange.close();
        });
        server.start();
    }
}
