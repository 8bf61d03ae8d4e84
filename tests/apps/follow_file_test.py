"""averages --follow sends every row exactly once, across restarts, kills and rotation."""
import os
import pathlib
import random
import select
import shutil
import subprocess
import time
from collections import Counter

from support import FULL, TIMEOUT, Case, log_bytes, wait_until

HEADER = "Close;Ticker;Date\r\n"


def rows(*prices):
    return "".join(f"{price};S{price % 7};2024-01-02\r\n" for price in prices)


class Follow(Case):
    def setUp(self):
        super().setUp()
        self.path = pathlib.Path(self.folder, "q.csv")
        self.rotated = pathlib.Path(self.folder, "q.csv.1")
        self.path.write_text(HEADER + rows(1))
        self.weir("topic", "create", "quotes", "--partitions", "3", "--config", "retention.ms=-1")

    def append(self, text, encoding="utf-8"):
        with self.path.open("ab") as file:
            file.write(text.encode(encoding))

    def start(self, *arguments):
        command = self.command("averages", self.path, "--follow", *arguments)
        self.process = self.enterContext(subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE))
        self.addCleanup(self.process.kill)

    def sent(self):
        done = subprocess.run(self.command("weir", "consume", "quotes"), capture_output=True, check=False)
        return sorted(map(int, done.stdout.split()))

    def expect(self, *prices):
        wait_until(lambda: self.process.poll() is not None or not Counter(prices) - Counter(self.sent()))
        self.assertEqual(self.sent(), list(prices))

    def stop(self):
        self.process.terminate()
        errors = self.process.communicate(timeout=TIMEOUT)[1]
        self.assertEqual(self.process.returncode, 0, errors)
        return errors

    def follow(self, *prices):
        self.start()
        self.expect(*prices)
        self.stop()
        self.assertEqual(self.sent(), list(prices))

    def test_it_resumes_in_the_middle_of_a_utf16_row(self):
        self.path.write_text(HEADER + rows(1) + "2", encoding="utf-16-le")
        self.follow(1)
        self.append(rows(5), "utf-16-le")
        self.follow(1, 25)

    def test_it_resumes_after_a_run_without_follow(self):
        self.run_program("averages", self.path, "--until-end")
        self.append(rows(2))
        self.follow(1, 2)

    def test_a_recreated_topic_receives_the_whole_file(self):
        self.follow(1)
        self.weir("topic", "delete", "quotes")
        self.follow(1)

    def test_rewriting_truncation_and_rotation(self):
        self.start()
        self.expect(1)
        self.path.write_text(HEADER + rows(2, 3))
        self.expect(1, 2, 3)
        self.path.write_text("A,2024-01-02,4\n")
        self.expect(1, 2, 3, 4)
        self.append("A,2024-01-02,5\n")
        self.path.rename(self.rotated)
        self.path.write_text(HEADER + rows(6))
        self.expect(1, 2, 3, 4, 5, 6)
        self.assertEqual(self.stop().count(b"rotated, truncated or rewritten"), 3)

    def test_saving_the_file_again_sends_only_new_rows(self):
        self.start()
        self.expect(1)
        self.path.write_text(HEADER + rows(1, 2))
        self.expect(1, 2)
        self.rotated.write_text(HEADER + rows(1, 2, 3))
        self.rotated.rename(self.path)
        self.expect(1, 2, 3)

    def test_saving_the_file_again_slowly_sends_only_new_rows(self):
        self.append(rows(*range(2, 500)))
        self.start()
        self.expect(*range(1, 500))
        text = HEADER + rows(*range(1, 501))
        self.path.write_text("")
        for part in (text[:100], text[100:6000], text[6000:]):
            self.append(part)
            time.sleep(0.6)
        self.expect(*range(1, 501))

    def test_quotes_lost_in_a_power_failure_are_reported(self):
        self.weir("topic", "alter", "quotes", "--config", "weir.durability=memory")
        self.start()
        self.expect(1)
        self.append(rows(2))  # the position after row 1 is saved before row 2 is sent
        self.expect(1, 2)
        self.process.kill()
        self.process.communicate()
        for segment in pathlib.Path(self.data, "log").glob("quotes-*/*.log"):
            segment.write_bytes(b"")
        self.assert_fails(6, "quotes were lost", program="averages", arguments=(self.path, "--follow"))
        self.weir("topic", "delete", "averages-file-positions")
        self.follow(1, 2)

    def test_rotation_while_it_is_stopped(self):
        for rotate in (shutil.move, shutil.copy):
            with self.subTest(rotate.__name__):
                self.setUp()
                self.follow(1)
                self.append(rows(2))
                rotate(self.path, self.rotated)
                self.path.write_text(HEADER + rows(3))
                self.follow(1, 2, 3)

    def test_an_ambiguous_row_stops_it_and_is_not_lost(self):
        self.follow(1)
        self.append("2;A;01/02/2024\n")
        self.assert_fails(2, "--date-format", program="averages", arguments=(self.path, "--follow"))
        self.start("--date-format", "dmy")
        self.expect(1, 2)

    def test_a_file_that_starts_like_the_renamed_one_is_new(self):
        self.start()
        self.expect(1)
        self.path.rename(self.rotated)
        self.path.write_text(HEADER + rows(1, 2))
        self.expect(1, 1, 2)
        self.stop()
        self.path.rename(self.rotated)
        self.path.write_text(HEADER + rows(1, 2, 3))
        self.follow(1, 1, 1, 2, 2, 3)

    def test_an_editors_backup_is_not_a_rotation(self):
        self.start()
        self.expect(1)
        self.path.rename(f"{self.path}~")
        self.path.write_text(HEADER + rows(1, 2))
        self.expect(1, 2)

    def test_a_file_between_two_rotations_is_named(self):
        older = pathlib.Path(f"{self.path}.3")
        older.write_text(HEADER + rows(9))
        os.utime(older, (1, 1))
        self.follow(1)
        self.append(rows(2))
        self.path.rename(f"{self.path}.2")
        self.rotated.write_text(HEADER + rows(3))
        self.path.write_text(HEADER + rows(4))
        self.start("--quiet")
        self.expect(1, 2, 4)
        errors = self.stop()
        self.assertIn(b"q.csv.1 was not read", errors)
        self.assertEqual(errors.count(b"was not read"), 1)

    def test_a_new_top_row_is_announced_as_counting_rows_again(self):
        self.start()
        self.expect(1)
        self.path.write_text(HEADER + rows(2, 1))
        self.expect(1, 1, 2)
        self.assertIn(b"counted again", self.stop())

    def test_a_new_file_without_a_header_keeps_the_columns(self):
        for header, row, options in (("Date,Symbol,Price", "2026-01-15,A,{}\n", ()),
                                     ("Symbol,Date,Open,Close", "A,2026-01-15,99,{}\n", ()),
                                     ("Symbol,Date,Close", "A,2026-01-15,{}\n", ("--price-column", "Close"))):
            with self.subTest(header):
                self.setUp()
                self.path.write_text(f"{header}\n{row.format(1)}")
                self.start(*options)
                self.expect(1)
                self.path.rename(self.rotated)
                self.path.write_text(row.format(2))
                self.expect(1, 2)
                self.stop()
                self.append(row.format(3))
                self.path.rename(self.rotated)
                self.path.write_text(row.format(4))
                self.start(*options)
                self.expect(1, 2, 3, 4)
                self.stop()

    def test_a_new_header_replaces_the_columns(self):
        self.follow(1)
        self.path.write_text("Open;Close;Date\n99;2;2024-01-02\n")
        self.follow(1, 2)

    def test_an_invalid_first_row_is_reported_once(self):
        self.path.write_text("A,2026-01-15,abc\n")
        self.start()
        self.assertTrue(select.select([self.process.stderr], [], [], TIMEOUT)[0])
        self.append("A,2026-01-15,1\n")
        self.expect(1)
        self.process.terminate()
        errors = self.process.communicate(timeout=TIMEOUT)[1]
        self.assertEqual(self.process.returncode, 1)
        self.assertEqual(errors.count(b"q.csv:1: skipped: the price 'abc'"), 1)
        self.assertIn(b"1 bad line", errors)

    def test_rows_that_wait_for_the_format_are_reported_when_it_stops(self):
        self.path.write_text("2026-01-16,A,30\n")
        self.start()
        wait_until(lambda: log_bytes(self.data, "averages-file-positions") > 0)
        self.process.terminate()
        self.assertIn(b"cannot tell which column is the price", self.process.communicate(timeout=TIMEOUT)[1])
        self.start("--price-column", "3")
        self.expect(30)

    def test_kills_while_it_sends(self):
        generator = random.Random(1)
        end = 2
        for _ in range(60 if FULL else 8):
            self.append(rows(*range(end, end + 8000)))
            end += 8000
            before = log_bytes(self.data, "quotes")
            self.start()
            wait_until(lambda before=before: log_bytes(self.data, "quotes") > before)
            time.sleep(generator.uniform(0, 0.005))
            self.process.kill()
            self.process.communicate()
        self.append(rows(end))
        self.follow(*range(1, end + 1))
