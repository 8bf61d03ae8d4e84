"""The options that a program declares with weir::Program."""
import os
from unittest import mock

from support import Case


class OwnOptions(Case):
    def values(self, *arguments: str) -> str:
        output = self.run_program("ticks_program", "--read", "-", *arguments, stdin=b"options\n")
        return output.decode().rstrip("\n").split("\t")[1]

    def refuses(self, arguments: tuple[str, ...], *parts: str) -> None:
        self.assert_fails(2, *parts, program="ticks_program", arguments=arguments)
        self.assertFalse(os.path.exists(self.data))

    def test_each_type_has_its_default_or_the_given_value(self) -> None:
        self.assertEqual(self.values(), "false -3 7 0.5 none 1800000")
        self.assertEqual(self.values("--loud", "--small", "-128", "--count=4294967295", "--ratio", "-2.5e3",
                                     "--label", "a=b c", "--limit", "90s"), "true -128 4294967295 -2500 a=b c 90000")
        self.assertEqual(self.values("--loud=false", "--label", "", "--limit=250ms"), "false -3 7 0.5  250")

    def test_an_option_may_follow_a_list(self) -> None:
        self.assertEqual(self.values("--config", "commit.interval.ms=50", "--count", "1"),
                         "false -3 1 0.5 none 1800000")

    def test_help_lists_them(self) -> None:
        own = self.run_program("ticks_program", "--help").decode().split("Options of this program")[1]
        self.assertRegex(own, r"--limit DURATION ?(=|\[)30m\]?\s+The longest ride")
        for name in "kind", "loud", "small", "count", "ratio", "label":
            self.assertIn(f"--{name}", own)

    def test_a_bad_value_is_refused(self) -> None:
        for option, value, expected in (("small", "128", "a whole number from -128 to 127"),
                                        ("count", "-1", "a whole number from 0 to 4294967295"),
                                        ("count", "1.5", "a whole number"), ("ratio", "nan", "a number"),
                                        ("limit", "30", "a duration"), ("loud", "maybe", "true or false")):
            self.refuses((f"--{option}={value}",), f"--{option}: '{value}' is not {expected}")

    def test_a_mistaken_command_line_is_refused(self) -> None:
        self.refuses(("--limt", "1s"), "did you mean --limit?")
        self.refuses(("--limit",), "--limit")
        self.refuses(("--count", "1", "--count", "2"), "--count")
        self.refuses(("--label", "--loud"), "unclear which value --loud has")

    def test_a_wrong_name_is_refused(self) -> None:
        for name, problem in (("threads", "run_main has itself"), ("help", "run_main has itself"),
                              ("limit", "more than once"), ("--x", "no valid name")):
            with mock.patch.dict(os.environ, FURTHER_OPTION=name):
                self.refuses((), f"declares the option '{name}'", problem)
