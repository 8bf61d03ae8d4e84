"""--follow of programs that call run_main(): on a pipe or a growing file, with and without a log."""
import os
import pathlib
import signal
import subprocess

from support import TIMEOUT, log_bytes, wait_until
from ticks import TicksCase, csv_lines, json_lines, sums, ticks

KEY = ("--key", "symbol")


class FollowCase(TicksCase):
    def setUp(self) -> None:
        super().setUp()
        self.output = pathlib.Path(self.folder, "output")
        self.errors = pathlib.Path(self.folder, "errors")
        self.path = self.file("ticks.log", b"")

    def start(self, kind: str, *arguments: str) -> subprocess.Popen[bytes]:
        with self.output.open("ab") as output, self.errors.open("ab") as errors:
            process = subprocess.Popen(self.command("ticks_program", "--kind", kind, *KEY, *arguments), bufsize=0,
                                       stdin=subprocess.PIPE, stdout=output, stderr=errors,
                                       env={**os.environ, "TMPDIR": self.folder})
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def append(self, content: bytes) -> None:
        with open(self.path, "ab") as file:
            file.write(content)

    def printed(self) -> list[str]:
        return sorted(self.output.read_text().splitlines())

    def await_lines(self, process: subprocess.Popen[bytes], expected: list[str]) -> None:
        """A line may be printed again after a crash."""
        wait_until(lambda: process.poll() is not None or set(self.printed()) >= set(expected))
        self.assertEqual(sorted(set(self.printed())), expected, self.errors.read_text())


class WithoutALog(FollowCase):
    def command(self, program: str, *arguments: str) -> list[str]:
        return [super().command(program)[0], *arguments]

    def test_a_pipe_prints_each_window_when_it_closes(self) -> None:
        rows = ticks(60)
        for kind, content in ("protobuf", json_lines), ("avro", csv_lines):
            self.output.unlink(missing_ok=True)
            process = self.start(kind, "--follow", "-")
            process.stdin.write(content(rows[:10]))
            self.await_lines(process, sums(rows[:10], only_closed=True))
            process.stdin.write(content(rows)[len(content(rows[:10])):])
            self.await_lines(process, sums(rows, only_closed=True))
            process.stdin.close()
            self.assertEqual(process.wait(TIMEOUT), 0)
            self.assertEqual(self.printed(), sums(rows))

    def test_a_file_is_followed_across_a_rotation(self) -> None:
        rows = ticks(60)
        process = self.start("bare", "--follow", self.path)
        self.append(json_lines(rows[:30])[:-20])
        self.await_lines(process, sums(rows[:29], only_closed=True))
        self.append(json_lines(rows[:30])[-20:])
        os.rename(self.path, self.path + ".1")
        self.append(json_lines(rows[30:]))
        self.await_lines(process, sums(rows, only_closed=True))
        self.assertEqual(self.printed(), sums(rows, only_closed=True))
        process.terminate()
        process.wait(TIMEOUT)
        self.assertEqual(list(pathlib.Path(self.folder).glob("weir-*")), [])

    def test_a_late_row_is_a_loss(self) -> None:
        rows = ticks(20)
        content = json_lines([*rows, rows[0]])
        self.assertEqual(self.lines("bare", "--follow", "-", *KEY, stdin=content, code=1), sums(rows))
        self.assertIn("dropped 1 record with reason late", self.stderr)
        self.lines("bare", "--follow", "-", *KEY, "--allow-loss", "late", stdin=content)

    def test_an_invalid_row_ends_it_after_the_earlier_results(self) -> None:
        rows = ticks(20)
        self.assertEqual(self.lines("bare", "--follow", "-", *KEY, stdin=json_lines(rows) + b"{oops}\n", code=1),
                         sums(rows, only_closed=True))
        self.assertIn("stdin:21", self.stderr)

    def test_mistaken_options_are_refused(self) -> None:
        for code, arguments, text in ((3, ("--follow", self.path + "x"), "cannot read the input"),
                                      (2, ("--follow", self.folder), "is a directory"),
                                      (2, ("--follow", "-", "--read", "-"), "excludes"),
                                      (2, ("--follow", "-", "--partitions", "4"), "requires --data")):
            self.lines("bare", *arguments, code=code)
            self.assertIn(text, self.stderr)


class WithALog(FollowCase):
    def once(self, *arguments: str, code: int = 0) -> list[str]:
        return self.lines("protobuf", "--follow", self.path, *KEY, *arguments, code=code)

    def stored_ticks(self) -> int:
        return len(self.weir("consume", "ticks", "--value-format", "hex").splitlines())

    def test_each_run_continues_where_the_last_one_ended(self) -> None:
        rows = ticks(90)
        self.append(csv_lines(rows[:30])[:-3])
        printed = self.once("--until-end", "--partitions", "4")
        self.assertEqual(printed, sums(rows[:29], only_closed=True))
        self.assertIn("has no line end", self.stderr)
        self.assertEqual(self.once("--until-end"), [])
        self.append(csv_lines(rows[:60])[len(csv_lines(rows[:30])) - 3:])
        os.rename(self.path, self.path + ".1")
        self.append(csv_lines(rows[60:]))
        self.assertEqual(sorted(printed + self.once("--finish")), sums(rows))
        self.assertEqual(self.stored_ticks(), len(rows))

    def test_kill_loses_and_repeats_no_row(self) -> None:
        rows = ticks(1200)
        for begin in range(0, len(rows), 300):
            self.append(json_lines(rows[begin:begin + 100]))
            process = self.start("protobuf", "--follow", self.path, "--partitions", "4")
            self.await_lines(process, sums(rows[:begin + 100], only_closed=True))
            size = log_bytes(self.data, "ticks")
            self.append(json_lines(rows[begin + 100:begin + 300]))
            wait_until(lambda size=size: log_bytes(self.data, "ticks") > size)
            process.kill()
            process.wait(TIMEOUT)
            if begin == 300:
                os.rename(self.path, self.path + ".1")
        process = self.start("protobuf", "--follow", self.path)
        self.await_lines(process, sums(rows, only_closed=True))
        process.send_signal(signal.SIGINT)
        self.assertEqual(process.wait(TIMEOUT), 0)
        self.assertEqual(self.stored_ticks(), len(rows))
        self.assertEqual(len(self.weir("consume", "sums").splitlines()), len(sums(rows, only_closed=True)))

    def test_an_invalid_row_stops_each_run_until_it_is_skipped(self) -> None:
        rows = ticks(20)
        self.append(json_lines(rows[:10]) + b"{oops}\n" + json_lines(rows[10:]))
        for _ in range(2):
            self.once("--until-end", code=1)
            self.assertIn("ticks.log:11", self.stderr)
        printed = self.once("--until-end", "--config", "deserialization.exception.handler=continue")
        self.assertEqual(sorted(printed + self.once("--finish")), sums(rows))

    def test_several_records_on_a_line_are_refused(self) -> None:
        self.append(b"[" + json_lines(ticks(2)).replace(b"}\n{", b"},{").rstrip() + b"]\n")
        self.once("--until-end", code=1)
        self.assertIn("the line has several records", self.stderr)

    def test_the_end_of_a_pipe_leaves_the_windows_open(self) -> None:
        rows = ticks(40)
        first = self.lines("avro", "--follow", "-", *KEY, "--partitions", "4", stdin=json_lines(rows[:20]))
        self.assertEqual(first, sums(rows[:20], only_closed=True))
        second = self.lines("avro", "--follow", "-", *KEY, "--finish", stdin=json_lines(rows[20:]))
        self.assertEqual(sorted(first + second), sums(rows))
