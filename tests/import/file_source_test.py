"""The example of a source of one's own (apps/examples/follow_file.cc)."""
import os
import pathlib
import random
import subprocess

from import_case import BackgroundCase, support


class FollowFile(BackgroundCase):
    def setUp(self):
        super().setUp()
        self.data = os.path.join(self.folder, "weir-data")
        self.file = pathlib.Path(self.folder, "events.txt")
        self.program = (os.path.join(support.BIN, "follow_file"), self.file)

    def run_to_end(self):
        return subprocess.run(self.program, cwd=self.folder, capture_output=True, text=True, check=False,
                              timeout=support.TIMEOUT)

    def test_each_complete_line_is_imported_once_through_kills(self):
        rng = random.Random(support.SEED)
        lines = [f"line {number}" for number in range(90_000)]
        text = "\n".join(lines).encode() + b"\nincomplete"
        written = 0
        for end in sorted(rng.sample(range(len(text)), 4)):
            with self.file.open("ab") as file:
                written += file.write(text[written:end])
            size = support.log_bytes(self.data, "lines")
            process = self.start(*self.program, "--follow", cwd=self.folder)
            self.wait_while_running(process, lambda size=size: support.log_bytes(self.data, "lines") != size
                                    or rng.random() < 0.02)
            process.kill()
            process.wait()
        self.file.write_bytes(text)
        self.assertEqual(self.run_to_end().returncode, 0)
        self.assertEqual([record["value"] for record in self.records("lines")], lines, f"seed {support.SEED}")

    def test_a_deleted_topic_is_not_continued(self):
        self.file.write_text("a\n")
        self.assertEqual(self.run_to_end().returncode, 0)
        self.weir("topic", "delete", "lines")
        self.file.write_text("a\nb\n")
        self.assertIn("topic lines was deleted", self.run_to_end().stderr)
