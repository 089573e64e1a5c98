# SPDX-License-Identifier: Apache-2.0
import contextlib
import sys
from pathlib import Path

from watchdog.events import FileSystemEventHandler
from watchdog.observers.inotify import InotifyObserver

FILE = Path(sys.argv[1])


class Handler(FileSystemEventHandler):
    def on_modified(self, event):
        if str(FILE) in (event.src_path, getattr(event, "dest_path", None)):
            with contextlib.suppress(FileNotFoundError):
                print(FILE.read_text(), end="", flush=True)

    on_created = on_moved = on_modified


observer = InotifyObserver()
observer.schedule(Handler(), str(FILE.parent))
observer.start()
print("ready", flush=True)
observer.join()
