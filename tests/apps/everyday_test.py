"""Everyday use of the weir tool: start positions, followers, lag, input formats, escaping and completion."""
import json
import os
import pathlib
import pty
import select
import shlex
import shutil
import signal
import subprocess
import unittest

from support import BIN, TIMEOUT, Case


class TopicCase(Case):
    def setUp(self):
        super().setUp()
        self.weir("topic", "create", "t")

    def put(self, text, *arguments, code=0):
        self.weir("produce", "t", *arguments, stdin=text, code=code)

    def rows(self, *arguments, code=0):
        return [json.loads(line) for line in self.weir(*arguments, "-o", "json", code=code).splitlines()]

    def lags(self):
        return [(row["currentOffset"], row["lag"]) for row in self.rows("group", "describe", "g")]

    def at_terminal(self, *arguments, typed=b"", job_control=True):
        """What a terminal shows. Job control is what distinguishes a typed command from a script."""
        script = ("set -m; " if job_control else "") + shlex.join(self.command("weir", *arguments)) + "; true"
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        os.write(ours, typed)
        subprocess.run(["setsid", "--ctty", "--wait", "bash", "-c", script], stdin=theirs, stdout=theirs, stderr=theirs,
                       timeout=TIMEOUT, check=True)
        os.write(theirs, b"END")
        shown = b""
        while not shown.endswith(b"END"):
            shown += os.read(ours, 4096)
        return shown[:-3]


class Positions(TopicCase):
    def test_latest_does_not_override_a_committed_offset(self):
        self.put(b"1\n")
        self.assertEqual(self.weir("consume", "t", "--group", "g", "--latest"), b"")
        self.put(b"2\n")
        self.assertEqual(self.weir("consume", "t", "--group", "g", "--latest"), b"2\n")
        self.assertEqual(self.weir("consume", "t", "--group", "g", "--from-beginning"), b"")
        self.assertEqual(self.weir("consume", "t", "--from-beginning"), b"1\n2\n")

    def test_last_counts_records_not_offsets(self):
        self.weir("topic", "alter", "t", "--config", "cleanup.policy=compact", "--config", "segment.bytes=200")
        for text in (b"a=1\nb=2\n" + b"c=3\n" * 10, b"d=4\n"):
            self.put(text, "--key-separator", "=")
        self.weir("topic", "compact", "t")
        for count, expected in ((0, b""), (1, b"4\n"), (3, b"2\n3\n4\n"), (2**63, b"1\n2\n3\n4\n")):
            self.assertEqual(self.weir("consume", "t", "--last", str(count)), expected)

    def test_deleted_records_are_not_lag(self):
        self.put(b"1\n2\n3\n4\n")
        self.weir("consume", "t", "--group", "g", "--max-messages", "1")
        self.weir("topic", "delete-records", "t", "--partition", "0", "--before", "3")
        self.assertEqual(self.lags(), [(1, 1)])
        self.weir("topic", "delete-records", "t", "--partition", "0", "--before", "4")
        self.assertEqual(self.lags(), [(1, 0)])
        self.assertEqual(self.weir("consume", "t", "--group", "g"), b"")
        self.assertEqual(self.lags(), [(4, 0)])

    def test_transaction_markers_are_not_lag(self):
        self.run_program("chat_sessions", "--sessions", "1", "--messages", "1", "--fail-rate", "0", "--nonsense-rate",
                         "0", "--guarantee", "exactly_once_v2")
        only = self.weir("consume", "chat.answers", "--group", "g", "--max-messages", "1", "--config",
                         "max.poll.records=1")
        self.assertEqual(self.lags(), [(1, 0)])
        self.weir("consume", "chat.answers", "--group", "g")
        self.assertEqual(self.lags(), [(2, 0)])
        self.assertEqual(self.weir("consume", "chat.answers", "--last", "1"), only)

    def test_consumer_settings(self):
        self.put(b"1\n")
        self.weir("consume", "t", "--group", "g", "--config", "enable.auto.commit=false")
        self.assertEqual(self.weir("consume", "t", "--config", "group.id=g"), b"1\n")
        self.assertEqual(self.lags(), [(1, 0)])
        self.assertEqual(self.weir("consume", "t", "--config", "auto.offset.reset=latest"), b"")
        self.assert_fails(2, "check.crcs", arguments=("consume", "t", "--config", "check.crc=false"))

    def test_a_compact_date_or_seconds_get_a_warning(self):
        for command in (("consume", "t", "--time"), ("group", "reset", "g", "--topic", "t", "--to-time")):
            for text, warnings in (("20990101", 1), ("1700000000", 1), ("1700000000000", 0), ("0", 0),
                                   ("2026-03-01", 0)):
                self.weir(*command, text)
                self.assertEqual(self.stderr.count("1970"), warnings, text)


class Followers(TopicCase):
    def follow(self, *arguments):
        self.put(b"first\n")
        self.process = subprocess.Popen(self.command("weir", "consume", "t", "--follow", *arguments), bufsize=0,
                                        stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.enterContext(self.process)
        self.addCleanup(self.process.kill)
        self.expect(b"first\n")

    def expect(self, line):
        self.assertTrue(select.select([self.process.stdout], [], [], TIMEOUT)[0])
        self.assertEqual(self.process.stdout.readline(), line)

    def test_added_partitions_are_read(self):
        self.follow()
        self.weir("topic", "alter", "t", "--partitions", "3")
        for partition in "2012":
            self.put(f"{partition}\n".encode(), "--partition", partition)
            self.expect(f"{partition}\n".encode())

    def test_a_deleted_topic_ends_it(self):
        self.follow()
        self.weir("topic", "delete", "t")
        self.assertEqual(self.process.wait(TIMEOUT), 3)
        self.assertIn(b"was deleted", self.process.stderr.read())

    def test_a_recreated_topic_ends_it(self):
        self.follow()
        self.process.send_signal(signal.SIGSTOP)
        self.weir("topic", "delete", "t")
        self.weir("topic", "create", "t")
        self.put(b"1\n2\n")
        self.process.send_signal(signal.SIGCONT)
        self.assertEqual(self.process.wait(TIMEOUT), 3)
        self.assertIn(b"recreated", self.process.stderr.read())
        self.assertEqual(self.process.stdout.read(), b"")

    def test_a_closed_pipe_ends_it_on_a_quiet_topic(self):
        self.follow("--group", "g")
        self.process.stdout.close()
        self.assertEqual((self.process.wait(TIMEOUT), self.process.stderr.read()), (0, b""))

    def test_it_is_a_member_of_its_group(self):
        self.put(b"skipped\n")
        self.follow("--group", "g", "--offset", "1")
        self.assertEqual([row["partitions"] for row in self.rows("group", "describe", "g", "--members")],
                         [[{"topic": "t", "partition": 0}]])
        self.process.terminate()
        self.assertEqual(self.process.wait(TIMEOUT), 0)
        self.assertEqual((self.lags(), self.rows("group", "list")[0]["state"]), ([(2, 0)], "Empty"))

    def test_a_killed_member_does_not_block_its_group(self):
        self.follow("--group", "g")
        self.process.kill()
        self.process.wait()
        self.weir("consume", "t", "--group", "g")
        self.assertEqual(self.lags(), [(1, 0)])


class Formats(TopicCase):
    def test_file_separator_and_timestamp(self):
        path = pathlib.Path(self.folder, "input")
        path.write_bytes(b"k\tv\n")
        self.put(b"", str(path), "--key-separator", r"\t", "--timestamp", "2001-09-09T01:46:40Z")
        self.assertIn("1 record,", self.stderr)
        self.assertEqual(self.weir("consume", "t", "--print-key", "--print-timestamp", "--separator", r"\t"),
                         b"CreateTime:1000000000000\tk\tv\n")
        self.put(b"", f"{path}.missing", code=3)

    def test_json_output_is_json_input(self):
        self.weir("topic", "alter", "t", "--partitions", "2")
        records = [{"topic": "t", "partition": 1, "offset": offset, "timestamp": 5, "key": key, "value": value,
                    "headers": [["h", None], ["h", {"hex": "ff"}]]}
                   for offset, (key, value) in enumerate([(None, "é\n\0"), ("", None), ({"hex": "fe00"}, "")])]
        self.put("\n".join(map(json.dumps, records)).encode(), "--input-format", "json", "--parse-partition")
        self.assertEqual(self.rows("consume", "t"), records)

    def test_bad_json_lines_are_named_and_the_others_written(self):
        bad = [b"{", b"[]", b'{"key":"k"}', b'{"value":1,"kye":1}', b'{"value":{"hex":"f"}}', b'{"value":"\xff"}',
               b'{"value":1,"headers":3}', b'{"value":1,"timestamp":"noon"}', b'{"value":1e999}',
               b'{"value":' + b"[" * 50_000 + b"]" * 50_000 + b',"key":1}']
        self.put(b"\n".join([*bad, b'{"key":7,"value":{"b":1,"a":[true]},"headers":{"x":"y"}}']), "--input-format",
                 "json", code=1)
        self.assertEqual(self.stderr.count("was not written"), len(bad))
        self.assertEqual(self.weir("consume", "t", "--print-key", "--print-headers"), b'x:y\t7\t{"b":1,"a":[true]}\n')

    def test_binary_values_get_a_hint_and_wrong_sizes_are_marked(self):
        text = (258).to_bytes(8, "big") + b"\n12\n"
        self.put(text)
        self.assertEqual(self.weir("consume", "t"), text)
        self.assertIn("--value-format long", self.stderr)
        self.assertEqual(self.weir("consume", "t", "--value-format", "long"), b"258\n<invalid long: 0x3132>\n")
        self.assertEqual(self.rows("consume", "t", "--value-format", "long")[0]["decodedValue"], 258)

    def test_control_characters_are_escaped(self):
        name, shown = "é\x1b[2J\n\t\x9b", r"é\x1b[2J\n\t\xc2\x9b".encode()
        self.put(b"\x1b[31m\n")
        self.assertEqual(self.weir("consume", "t", "--group", name), b"\x1b[31m\n")
        self.assertEqual(self.at_terminal("consume", "t"), b"\\x1b[31m\r\n")
        self.assertEqual(self.weir("group", "list"), shown + b"\n")
        self.assertEqual(self.weir("group", "describe", name).splitlines()[1].split()[0], shown)
        for arguments, code in (((name,), 2), (("topic", "list", name), 2), (("consume", name), 3),
                                (("group", "describe", "x"), 3)):
            self.assert_fails(code, shown.decode(), arguments=arguments)

    def test_commit_metadata_is_decoded(self):
        self.put(b"a\n", "--timestamp", "1000000000000")
        self.word_count("--input", "t")
        self.assertIn(b"partition-time=1000000000000", self.weir("group", "describe", "word-count"))


class Administration(TopicCase):
    def test_conventional_spellings(self):
        self.assertEqual(self.weir("--version"), self.weir("version"))
        for words in ((), ("topic",), ("topic", "create")):
            self.assertEqual(self.weir("help", *words), self.weir(*words, "--help"))
        self.assert_fails(2, "nope", arguments=("help", "topic", "nope"))
        self.assertEqual(self.rows("topic", "create", "t", "--if-not-exists", "--partitions", "2")[0]["partitions"], 1)
        self.assertEqual(self.rows("topic", "delete", "u", "--if-exists"), [{"topic": "u", "deleted": False}])
        self.assertEqual(self.weir("log", "verify"), self.weir("log", "verify", self.data))

    def test_deleting_an_applications_topic_asks_a_person_and_warns_a_script(self):
        self.word_count("--input", "t")
        self.assertIn(b"[y/N]", self.at_terminal("topic", "delete", "t", typed=b"\n"))
        self.assertIn(b"Deleted topic t.", self.at_terminal("topic", "delete", "t", typed=b"y\n"))
        shown = self.at_terminal("topic", "delete", "word-count-counts-changelog", job_control=False)
        self.assertIn(b"weir app reset word-count", shown)
        self.assertIn(b"Deleted topic", shown)

    def test_describe_continues_after_an_unreadable_topic(self):
        self.put(b"1\n")
        self.weir("topic", "create", "u")
        pathlib.Path(self.data, "log/t-0/partition.metadata").write_bytes(
            b"version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAQ")
        self.assertEqual([(row["topic"], "error" in row["partitions"][0])
                          for row in self.rows("topic", "describe", code=6)],
                         [("t", True), ("u", False)])


class Completion(TopicCase):
    def check(self, shell, script):
        cases = [(["to"], ["topic"]), (["topic", "del"], ["delete", "delete-records"]),
                 (["help", "log", "v"], ["verify"]),
                 (["consume", "--follow", "--from"], ["--from-beginning"]), (["consume", "-o", ""], ["json", "text"]),
                 (["completion", ""], ["bash", "zsh"]), (["consume", "--last", "1", ""], ["t"]),
                 (["produce", "t", ""], [])]
        for words, expected in cases:
            done = subprocess.run([shell, "-c", script, "-", "weir", "--data", self.data, *words], capture_output=True,
                                  text=True,
                                  env={**os.environ, "PATH": BIN + os.pathsep + os.environ["PATH"]}, timeout=TIMEOUT,
                                  check=False)
            self.assertEqual((done.stdout.split(), done.stderr), (expected, ""), words)

    def test_bash(self):
        self.check("bash", 'eval "$(weir completion bash)"; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); '
                           '_weir weir "${!#}"; echo "${COMPREPLY[@]}"')

    @unittest.skipUnless(shutil.which("zsh"), "zsh is not installed")
    def test_zsh(self):
        self.check("zsh", 'compdef() { }; _files() { }; compadd() { print -- ${(P)2} }; eval "$(weir completion zsh)"; '
                          'words=("$@"); CURRENT=$#; PREFIX=$words[-1]; _weir')
