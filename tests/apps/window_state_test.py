"""weir state on a window store."""
import json

from support import Case

STORE = ("averages-1d", "window-means")


class WindowState(Case):
    def windows(self, *arguments):
        return [line.split("\t")[:3] for line in self.weir("state", *arguments).decode().splitlines()]

    def test_selects_windows_by_key_and_time(self):
        self.run_program("averages", "-q", "--until-end", "-", "--window", "1d",
                         stdin=b"A,2026-03-01,10\nB,2026-03-01,7\nA,2026-03-02,15\n")
        days = [f"2026-03-0{day}T00:00:00Z" for day in (1, 2, 3)]
        rows = [["A", *days[:2]], ["B", *days[:2]], ["A", *days[1:]]]
        self.assertEqual(self.windows("scan", *STORE), rows)
        self.assertEqual(self.windows("scan", *STORE, "--to-time", "2026-03-01"), rows[:2])
        self.assertEqual(self.windows("get", *STORE, "A", "--from-time", "2026-03-02"), rows[2:])
        row = json.loads(self.weir("state", "get", *STORE, "B", "-o", "json"))
        self.assertEqual((row["key"], row["start"], row["end"]), ("B", 1772323200000, 1772409600000))
        self.assert_fails(3, "has no key 'C'", arguments=("state", "get", *STORE, "C"))
        self.assert_fails(2, "--from-time", arguments=("state", "scan", *STORE, "--from", "A"))
