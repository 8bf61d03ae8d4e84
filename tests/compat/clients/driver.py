"""The command loop of the Python drivers (README.md)."""
import os
import sys
import threading

SERVER = sys.argv[1]


def emit(*fields):
    os.write(1, ("\t".join(map(str, fields)).replace("\n", " ") + "\n").encode())


class Driver:
    """A subclass has a method for each command. `consume` runs a group member until its event is set."""

    def __init__(self):
        self.consumers = {}
        self.producers = {}

    def join(self, member, group, topic):
        stop = threading.Event()
        thread = threading.Thread(target=self.consume, args=(member, group, topic, stop), daemon=True)
        self.consumers[member] = (stop, thread)
        thread.start()

    def leave(self, member):
        stop, thread = self.consumers.pop(member)
        stop.set()
        thread.join()

    def run(self):
        for line in sys.stdin:
            command, *arguments = line.rstrip("\n").split("\t")
            try:
                emit("ok", *(getattr(self, command.replace("-", "_"))(*arguments) or ()))
            except Exception as error:
                emit("error", repr(error))
