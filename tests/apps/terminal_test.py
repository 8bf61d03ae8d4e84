"""The programs on a terminal: a small emulation of one shows what a person sees."""
import codecs
import os
import pty
import re
import select
import signal
import subprocess
import termios
import time
import unittest

from support import Case


class Screen:
    """What stands on a terminal, with what has scrolled off it. Every character is one column wide."""

    def __init__(self, rows, columns):
        self.rows, self.columns = rows, columns
        self.lines, self.top, self.row, self.column = [""], 0, 0, 0
        self.pending = ""
        self.decoder = codecs.getincrementaldecoder("utf-8")()

    def feed(self, data):
        text = self.pending + self.decoder.decode(data)
        self.pending = ""
        while text:
            sequence = re.match(r"\x1b\[(\d*)([AJK])", text)
            if sequence:
                self.control(sequence[2], int(sequence[1] or 1))
                text = text[sequence.end():]
            elif re.fullmatch(r"\x1b(\[\d*)?", text):
                self.pending = text
                return
            else:
                self.put(text[0])
                text = text[1:]

    def control(self, code, number):
        if code == "A":
            self.row = max(self.row - number, self.top)
        else:
            self.lines[self.row] = self.lines[self.row][:self.column]
            if code == "J":
                del self.lines[self.row + 1:]

    def put(self, character):
        if character == "\r":
            self.column = 0
        elif character == "\n":
            self.down()
        elif character == "\t":
            self.column = min(self.column // 8 * 8 + 8, self.columns - 1)
        else:
            if self.column == self.columns:
                self.column = 0
                self.down()
            line = self.lines[self.row].ljust(self.column)
            self.lines[self.row] = line[:self.column] + character + line[self.column + 1:]
            self.column += 1

    def down(self):
        self.row += 1
        if self.row == len(self.lines):
            self.lines.append("")
        self.top = max(self.top, self.row - self.rows + 1)

    def text(self):
        """Without lines of the log."""
        return [line.rstrip() for line in self.lines if line.strip() and not line.startswith(("INFO ", "DEBUG "))]


class TerminalCase(Case):
    def start(self, *arguments, size=(24, 80)):
        """stdin is a pipe; stdout and stderr are the terminal."""
        self.master, terminal = pty.openpty()
        self.addCleanup(os.close, self.master)
        termios.tcsetwinsize(terminal, size)
        self.process = subprocess.Popen(self.command(*arguments), stdin=subprocess.PIPE, stdout=terminal,
                                        stderr=terminal)
        os.close(terminal)
        self.addCleanup(self.process.wait)
        self.addCleanup(self.process.kill)
        self.addCleanup(self.process.stdin.close)
        self.shown = b""
        self.screen = Screen(*size)

    def send(self, text):
        self.process.stdin.write(text)
        self.process.stdin.flush()

    def read_until(self, is_so):
        """The deadline is generous, not timed."""
        deadline = time.monotonic() + 60
        while not is_so():
            self.assertLess(time.monotonic(), deadline, self.shown)
            if not self.read(1):
                return

    def read(self, timeout):
        """False when all that was written is read, and nobody has the terminal open any more."""
        if select.select([self.master], [], [], timeout)[0]:
            try:
                data = os.read(self.master, 1 << 16)
            except OSError:
                return False
            self.shown += data
            self.screen.feed(data)
        return True

    def end(self):
        self.process.send_signal(signal.SIGINT)
        self.read_until(lambda: False)
        self.assertEqual(self.process.wait(timeout=60), 0, self.shown)


class Tables(TerminalCase):
    def test_a_live_table_leaves_nothing_behind_on_a_small_terminal(self):
        self.check_table("--quiet", size=(10, 40))

    def test_lines_of_the_log_and_progress_stand_beside_a_live_table(self):
        self.check_table("--verbose", size=(20, 300), awaited=b" records processed")
        self.assertIn(b"tasks assigned", self.shown)
        self.assertIn(b" records processed", self.shown)

    def check_table(self, *arguments, size, awaited=b""):
        self.start("word_count", "--text", "-", "--top", "30", *arguments, size=size)
        for count in range(1, 4):
            more = b"w" * 100 + b" " + " ".join(f"wörter{i:02}" for i in range(40)).encode() + b"\n"
            self.send(more)
            self.read_until(lambda count=count: f"{count}\twwww".encode() in self.shown)
        self.read_until(lambda: awaited in self.shown)
        self.end()
        whole = self.word_count("--top", "30")
        self.assertEqual(len(whole.splitlines()), 30)
        expected = Screen(*size)
        expected.feed(whole.replace(b"\n", b"\r\n"))
        self.assertEqual(self.screen.text(), expected.text())


class Progress(TerminalCase):
    def see_progress(self, what):
        self.read_until(lambda: re.search(what, self.shown))

    def test_it_is_shown_while_lines_are_written_and_gone_at_the_end(self):
        self.weir("topic", "create", "t")
        self.start("weir", "produce", "t", "--parse-key")
        self.send(b"a\tb\n" * 3)
        self.see_progress(rb"3 records, \d+ per second")
        self.send(b"no key\n")
        self.see_progress(rb"line 4 was not written")
        self.send(b"a\tb\n")
        self.see_progress(rb"4 records, \d+ per second")
        self.process.stdin.close()
        self.read_until(lambda: False)
        said = self.screen.text()
        self.assertIn("line 4 was not written", said[0])
        self.assertIn("4 records, 12 bytes acknowledged", said[-1])
        self.assertFalse([line for line in said if "per second" in line], said)

    def test_programs_show_it(self):
        self.start("word_count", "--text", "-", "-o", "json", size=(24, 300))
        self.send(b"a\n" * 6)
        self.see_progress(rb"\b6 records processed, \d+ per second")
        self.end()
        self.assertEqual(self.screen.text(), ['{"word":"a","count":6}'])

    def test_quiet_has_none(self):
        self.weir("topic", "create", "t")
        self.start("weir", "produce", "t", "-q")
        self.send(b"1\n")
        self.process.stdin.close()
        self.read_until(lambda: False)
        self.assertEqual(self.shown, b"")


if __name__ == "__main__":
    unittest.main()
