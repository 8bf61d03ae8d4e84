"""A disk that fills up while a file is written to a topic leaves a beginning of that file, without a gap."""
import datetime
import json
import pathlib

from support import Case

START = datetime.datetime(2026, 3, 2, tzinfo=datetime.UTC)
MINUTES = 12_000


def time_of(minute):
    return (START + datetime.timedelta(minutes=minute)).strftime("%Y-%m-%dT%H:%M:%SZ")


class FullDisk(Case):
    def setUp(self):
        super().setUp()
        self.disk = self.small_disk(256 << 20)
        self.data = str(self.disk / "data")
        self.path = pathlib.Path(self.folder, "readings.jsonl")

    def write(self, minutes):
        """One reading for each minute, whose value is the number of that minute."""
        self.path.write_text("".join(json.dumps({"room": "hall", "celsius": minute, "at": time_of(minute)}) + "\n"
                                     for minute in minutes))

    def temperatures(self, *arguments, code=0):
        return self.run_program("temperatures", *arguments, code=code).decode().splitlines()

    def stored(self):
        return [json.loads(line)["celsius"] for line in self.weir("consume", "readings").splitlines()]

    def fill_the_disk(self, program, *arguments):
        """Runs a command with room for a part of the file, and then frees the disk."""
        before = len(self.stored())
        used = sum(path.stat().st_blocks * 512 for path in self.disk.rglob("*"))
        self.small_disk(used + (300 << 10))
        printed = self.run_program(program, *arguments, code=1).decode().splitlines()
        self.assertIn("No space left on device", self.stderr)
        self.small_disk(256 << 20)
        stored = self.stored()
        self.assertEqual(stored, list(range(len(stored))))
        self.assertTrue(before < len(stored) < MINUTES, len(stored))
        return printed

    def test_follow_continues_in_order(self):
        self.write(range(100))
        printed = self.temperatures("--follow", self.path, "--until-end")
        self.write(range(MINUTES))
        printed += self.fill_the_disk("temperatures", "--follow", self.path, "--until-end")
        printed += self.temperatures("--follow", self.path, "--finish")
        self.assertEqual(self.stored(), list(range(MINUTES)))
        self.assertEqual(sorted(set(printed)), [f"hall\t{time_of(end - 60)}\t{end - 1}"
                                                for end in range(60, MINUTES + 1, 60)])

    def test_load_and_produce_store_a_beginning(self):
        self.write(range(100))
        self.temperatures("--load", self.path)
        for command in ("temperatures", "--load", self.path), ("weir", "produce", "readings", self.path):
            with self.subTest(command[0]):
                self.write(range(len(self.stored()), MINUTES * 2))
                self.fill_the_disk(*command)
