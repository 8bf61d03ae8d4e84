"""The options that select a log, as far as they can be tested without a broker."""
import os
import pathlib
import socket

from support import BIN, Case


class StateDirectory(Case):
    def test_programs_and_commands_use_it(self):
        state = pathlib.Path(self.folder, "state")
        self.word_count("--state-dir", state, "--text", "-", stdin=b"a a\n")
        self.assertEqual([path.parent for path in pathlib.Path(self.folder).glob("**/word-count")], [state])
        self.assertEqual(self.weir("state", "get", "word-count", "counts", "a", "--state-dir", state), b"2\n")
        self.assertIn(b"word-count", self.weir("app", "list"))
        self.weir("app", "reset", "word-count", "--execute", "--state-dir", state)
        self.assertFalse((state / "word-count").exists())


class BootstrapServer(Case):
    def setUp(self):
        super().setUp()
        refusing = self.enterContext(socket.socket())
        refusing.bind(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{refusing.getsockname()[1]}"
        self.file = pathlib.Path(self.folder, "client.properties")

    def command(self, program, *arguments):
        return [os.path.join(BIN, program), "--bootstrap-server", self.address, "--command-config", self.file,
                *arguments]

    def test_usage_errors(self):
        for arguments, part in ((("topic", "list", "--data", self.data), "excludes"), (("topik",), "'topik'"),
                                (("log", "seal"), "local files"), (("topic", "compact", "t"), "background")):
            self.assert_fails(2, part, arguments=arguments)

    def test_an_unreachable_broker_is_one_error(self):
        self.file.write_text("default.api.timeout.ms=300\n")
        for program, *arguments in (("weir", "topic", "list"), ("word_count", "--until-end"), ("chat_sessions",)):
            self.assert_fails(4, self.address, program=program, arguments=arguments)
            self.assertEqual(len(self.stderr.splitlines()), 1, self.stderr)

    def test_a_bad_properties_file_is_named_but_not_quoted(self):
        self.assert_fails(3, str(self.file), arguments=("topic", "list"))
        for text, part in (("#\nhunter2\n", "line 2"), ("a=hunter2\\u12", "line 1"), ("hunter2" * 200_000, "1 MiB")):
            self.file.write_text(text)
            self.assert_fails(2, str(self.file), part, arguments=("topic", "list"))
            self.assertNotIn("hunter2", self.stderr)
