// SPDX-License-Identifier: Apache-2.0
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardWatchEventKinds;
import java.nio.file.WatchKey;
import java.nio.file.WatchService;

public class Watch {
    public static void main(String[] arguments) throws Exception {
        Path file = Path.of(arguments[0]);
        WatchService service = file.getFileSystem().newWatchService();
        file.getParent().register(service, StandardWatchEventKinds.ENTRY_CREATE, StandardWatchEventKinds.ENTRY_MODIFY);
        System.out.println("ready");
        while (true) {
            WatchKey key = service.take();
            try {
                if (key.pollEvents().stream().anyMatch(event -> file.getFileName().equals(event.context()))) {
                    System.out.print(Files.readString(file));
                }
            } catch (NoSuchFileException renamed) {
                // The new file has an event of its own.
            }
            key.reset();
        }
    }
}
