"""Where an application keeps its plan on a server with ACLs."""
import pathlib
import subprocess

from locked_down_cases import GROUP, LITERAL, PREFIXED, TOPIC, TRANSACTIONAL_ID, LockedDownCase


class OnAServer(LockedDownCase):
    def setUp(self):
        super().setUp()
        for user in ("team", "other"):
            self.weir("user", "add", user, "--file", "users", stdin=b"password\n")
        pathlib.Path("server.properties").write_text(
            "listeners=PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0\nweir.sasl.users.file=users\n"
            "authorizer.class.name=StandardAuthorizer\nsuper.users=User:ANONYMOUS\n"
            "group.initial.rebalance.delay.ms=0\n", "utf-8")
        server = self.enterContext(subprocess.Popen(
            self.command("weir", "serve", "--data", self.data, "--config", "server.properties"),
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL))
        self.addCleanup(server.kill)
        self.bootstrap, self.secure = (server.stdout.readline().split()[-1].decode() for _ in range(2))

    def login(self, user):
        pathlib.Path(user).write_text("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"
                                      f"sasl.username={user}\nsasl.password=password\n", "utf-8")
        return "--bootstrap-server", self.secure, "--command-config", user


class NewApplications(OnAServer):
    def test_a_pipeline_needs_only_its_own_names(self):
        self.check_pipeline()

    def test_lanes_and_their_redrives_need_only_the_names_of_their_application(self):
        self.check_lanes()

    def test_a_session_processor_needs_only_its_own_names(self):
        self.check_session_processor()

    def test_the_permission_to_describe_the_shared_topic_is_not_enough_to_use_it(self):
        team = self.prepare((TOPIC, "*", LITERAL, "Describe"))
        # Another application writes to the shared topic.
        self.run_program("count_words", *self.admin, "--topic", f"lines={self.input}", "--until-end")
        self.count(team, b"tea\n")
        self.assertEqual(self.plans_in(self.own_topic), {"plan/" + self.app})

    def test_produce_warns_if_it_may_not_look_for_them(self):
        team = self.prepare((TOPIC, self.input, LITERAL, "All"))
        pathlib.Path("in.csv").write_text("shop,at\na,2026-03-02T08:00:00Z\nb,2026-03-02T09:00:00Z\n", "utf-8")
        for login, warnings in ((self.admin, 0), (team, 1)):
            self.weir(*login, "produce", self.input, "in.csv", "--key-field", "shop", "--timestamp-field", "at")
            self.assertEqual(self.stderr.count("cannot tell whether an application reads"), warnings, self.stderr)

    def test_a_topic_that_was_created_in_advance_is_used(self):
        self.prepare()
        self.weir(*self.admin, "topic", "create", self.own_topic)
        self.count(self.admin, b"tea\n")
        self.assertEqual(self.plans_in(self.own_topic), {"plan/" + self.app})
        self.assertIn(b"cleanup.policy=compact", self.weir(*self.admin, "topic", "describe", self.own_topic))


class Tokens(OnAServer):
    def test_the_tool_reports_a_failed_command_without_its_output(self):
        pathlib.Path("client").write_text("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n"
                                          "weir.oauth.token.command=echo hunter2; exit 7\n", "utf-8")
        self.assert_fails(1, "weir.oauth.token.command", "exit code 7", arguments=(
            "--bootstrap-server", self.secure, "--command-config", "client", "-v", "topic", "list"))
        self.assertNotIn("hunter2", self.stderr)


class WithdrawnPermissions(OnAServer):
    def test_a_plan_stays_in_the_shared_topic_until_it_is_copied(self):
        team = self.prepare()
        self.count(self.admin, b"tea\n")
        self.weir(*self.admin, "topic", "create", self.own_topic, "--config", "cleanup.policy=compact")
        self.count(self.admin, b"tea\n")
        self.count(team, b"tea\n", state="elsewhere", code=1)
        self.assertRegex(self.stderr, "has run before .* __weir_plans, which it may not read")
        self.assertEqual(self.rows(self.admin, "consume", self.own_topic), [])
        self.weir(*self.admin, "mirror", "__weir_plans", "--to-topic", self.own_topic)
        self.count(team, b"", state="elsewhere")
        self.assertEqual(self.counts(self.admin), {"tea": 3})

    def test_lanes_that_had_another_name_are_a_sign_of_an_earlier_run(self):
        team = self.prepare()
        topics = ("--topic", f"chat={self.input}", "--topic", f"replies={self.output}", "--until-end")
        self.weir(*self.admin, "produce", self.input, "--key-separator", "=", stdin=b"ann=hi\n")
        self.run_program("chat_bot", *self.admin, "--application-id", "neighbor", *topics)  # creates __weir_plans
        self.weir(*self.admin, "consume", self.input, "--group", self.app + "-former")
        run = ("chat_bot", *team, "--application-id", self.app, *topics)
        self.run_program(*run, code=1)
        self.assertIn(f"has run before (group {self.app}-former has committed offsets", self.stderr)
        self.assertEqual(self.weir(*self.admin, "consume", self.output), b"1. hi\n")

        # The same group is no sign if it belongs to another application.
        self.weir(*self.admin, "topic", "create", self.app + "-former-weir-plans")
        self.run_program(*run)
        self.assertEqual(self.plans_in(self.own_topic), {"plan/" + self.app})

    def test_acls_for_single_topics_suffice_unless_they_hide_the_plan(self):
        topics = (self.input, self.output, "__weir_plans", self.app + "-counts-changelog",
                  self.app + "-counts-repartition")
        self.allow("other", [*((TOPIC, name, LITERAL, "All") for name in topics), (GROUP, self.app, PREFIXED, "All"),
                             (TRANSACTIONAL_ID, self.app, PREFIXED, "All")])
        self.prepare()
        for _ in range(2):
            self.count(self.login("other"), b"tea\n")
        self.weir(*self.admin, "mirror", "__weir_plans", "--to-topic", self.own_topic)
        self.weir(*self.admin, "topic", "delete", "__weir_plans")
        self.count(self.login("other"), b"tea\n", state="elsewhere", code=1)
        self.assertIn("allow it to use topic " + self.own_topic, self.stderr)
        self.assertEqual(self.counts(self.admin), {"tea": 2})
