"""`weir consume --follow` before an application has recorded its types."""
import pathlib
import subprocess

from support import Case, wait_until


class FollowTypes(Case):
    def start(self, *arguments, stdout):
        process = self.enterContext(subprocess.Popen(self.command("weir", *arguments), stdout=stdout,
                                                     stderr=subprocess.DEVNULL))
        self.addCleanup(process.kill)
        return process

    def test_the_first_result_is_decoded(self):
        self.start("serve", "--listen", "127.0.0.1:0", stdout=subprocess.PIPE).stdout.readline()
        self.weir("topic", "create", "word-counts")
        printed = pathlib.Path(self.folder, "printed")
        with printed.open("wb") as out:
            self.start("consume", "word-counts", "--follow", "--print-key", "--group", "watchers", stdout=out)
        wait_until(lambda: b"watchers" in self.weir("group", "list"))
        self.run_program("count_words", "--load", "-", "--until-end", stdin=b"tea\n")
        wait_until(lambda: printed.read_bytes().endswith(b"\n"))
        self.assertEqual(printed.read_bytes(), b"tea\t1\n")
