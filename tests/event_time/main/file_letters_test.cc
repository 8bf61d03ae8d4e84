#include "tests/event_time/main/own_process.h"
#include "tests/support/captured_log.h"

#include <weir/main.h>
#include <weir/runtime/internal/temporary_directory.h>
#include <weir/state/json_serde.h>

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <fstream>
#include <span>
#include <stdexcept>

namespace weir::test::event_time::file_letters_test {

struct Message {
  std::string user;
  std::string text;
  std::chrono::sys_seconds at;
};
WEIR_JSON(Message, user, text, at)

namespace {

using ::testing::ElementsAre;

constexpr Topic<std::string, Message> kChat{"chat"};
constexpr Topic<std::string, std::string> kReplies{"replies"};

Outcome reply(const Record<std::string, Message>& message,
              LaneContext<std::string, std::string, void>& lane) {
  lane.forward({message.key, message.value.text});
  return message.value.text == "bad" ? Outcome::retry({Errc::kIo, "HTTP 500"}) : Outcome::ok();
}

// With a time from the payload, the rows are sorted, and lanes read a repartition topic.
class DeadLettersOfFiles : public ::testing::TestWithParam<bool> {
 protected:
  Stream<std::string, Message> input() {
    return GetParam() ? builder_.from(kChat, &Message::at) : builder_.from(kChat);
  }
  Result<FileRun> run(const std::map<std::string, std::string>& settings,
                      const char* rows =
                          "bob,hi,2026-03-02T09:00:09Z\n"
                          "ann,bad,2026-03-02T09:00:01Z\n"
                          "ann,bye,2026-03-02T09:00:01Z\n") {
    const std::string path = directory_.create("weir-letters").value() + "/chat.csv";
    std::ofstream(path) << "user,text,at\n" << rows;
    return run_files(std::move(builder_).build(), {{kChat, path, &Message::user}},
                     AppOptions::parse(settings).value());
  }
  Result<FileRun> run_lanes(const std::string& policy) {
    input().in_lanes(Lanes<std::string, std::string>{"bot"}, &reply).to(kReplies);
    return run({{"session.on.exhausted", policy},
                {"session.retry.max.attempts", "1"},
                {"session.hot", "spill"}});
  }
  static std::vector<std::string> letters(const FileRun& results) {
    std::vector<std::string> lines;
    lines.reserve(results.dead_letters.size());
    for (const FileRun::DeadLetter& letter : results.dead_letters) {
      lines.push_back(fmt::format("{} {} {}", letter.origin.substr(letter.origin.rfind('/') + 1),
                                  letter.key.value(), letter.reason));
    }
    return lines;
  }

 private:
  internal::TemporaryDirectory directory_;
  StreamBuilder builder_;
};

INSTANTIATE_TEST_SUITE_P(PayloadTime, DeadLettersOfFiles, ::testing::Bool());

TEST_P(DeadLettersOfFiles, NameTheirRow) {
  const FileRun results = run_lanes("dlq").value();
  ASSERT_THAT(letters(results), ElementsAre("chat.csv:3 ann exhausted"));
  EXPECT_EQ(results.dead_letters[0].error, "HTTP 500");
  EXPECT_EQ(results.dropped.at("dead_letter"), 1U);
  EXPECT_EQ(results.read_all(kReplies).size(), 2U);
}

// Three requests, days apart.
class RequestsOfFiles : public DeadLettersOfFiles {
 protected:
  template <class Handler>
  std::vector<std::string> replies(Handler handler) {
    input().in_lanes(Lanes<std::string, std::string>{"bot"}, handler).to(kReplies);
    const FileRun results = run({{"session.rate.max", "20"}},
                                "ann,a,2026-03-02T09:00:00Z\n"
                                "ann,b,2026-03-04T09:00:00Z\n"
                                "ann,c,2026-03-06T09:00:00Z\n")
                                .value();
    std::vector<std::string> texts;
    for (const auto& record : results.read_all(kReplies)) {
      texts.push_back(record.value.value());
    }
    return texts;
  }

  const weir::testing::CapturedLog log_;
};

INSTANTIATE_TEST_SUITE_P(PayloadTime, RequestsOfFiles, ::testing::Bool());

TEST_P(RequestsOfFiles, AreAllAnsweredByRealCalls) {
  const auto book = [](const Record<std::string, Message>& request,
                       LaneContext<std::string, std::string, void>& lane) {
    if (!lane.has_newer_record() && !lane.is_replay()) {
      lane.forward({request.key, request.value.text});
    }
    return Outcome::ok();
  };
  EXPECT_THAT(replies(book), ElementsAre("a", "b", "c"));
  EXPECT_THAT(log_.text(), ::testing::HasSubstr("has_newer_record() is false"));
  EXPECT_THAT(log_.text(), ::testing::HasSubstr("rate limits of lanes also apply"));
}

TEST_P(RequestsOfFiles, FormABatchOnlyWithoutEventTimes) {
  const auto count = [](std::span<const Record<std::string, Message>> batch,
                        LaneContext<std::string, std::string, void>& lane) {
    lane.forward({"ann", std::to_string(batch.size())});
    return Outcome::ok();
  };
  EXPECT_EQ(replies(count).size() == 3, GetParam());
}

TEST_P(DeadLettersOfFiles, IncludeDroppedRecords) {
  EXPECT_THAT(letters(run_lanes("drop").value()), ElementsAre("chat.csv:3 ann exhausted"));
}

TEST_P(DeadLettersOfFiles, IncludeQuarantinedRecords) {
  const FileRun results = run_lanes("quarantine").value();
  EXPECT_THAT(letters(results),
              ElementsAre("chat.csv:3 ann exhausted", "chat.csv:4 ann quarantined"));
  EXPECT_EQ(results.dropped.at("dead_letter"), 2U);
}

TEST_P(DeadLettersOfFiles, AStopNamesItsRow) {
  EXPECT_THAT(run_lanes("stop").error().message(),
              ::testing::ContainsRegex("chat.csv:3: lanes bot: .*IO_ERROR: HTTP 500"));
}

TEST_P(DeadLettersOfFiles, ThoseOfATaskAreCountedOnce) {
  input()
      .map_values([](const Message& message) {
        if (message.text == "bad") {
          throw std::runtime_error("no");
        }
        return message.text;
      })
      .to(kReplies);
  const FileRun results = run({{"processing.exception.handler", "continue"},
                               {"errors.dead.letter.queue.topic.name", "rejects"}})
                              .value();
  EXPECT_THAT(letters(results), ElementsAre("chat.csv:3 ann permanent"));
  EXPECT_THAT(results.dropped, ElementsAre(::testing::Pair("processing", 1U)));
}

[[noreturn]] void read_and_exit(const std::string& allowed_loss) {
  const Status ran = [&] {
    internal::TemporaryDirectory directory;
    const std::string path = directory.create("weir-letters").value() + "/chat.csv";
    std::ofstream(path) << "user,text,at\nann,bad,2026-03-02T09:00:01Z\n";
    StreamBuilder builder;
    builder.from(kChat).in_lanes(Lanes<std::string, std::string>{"bot"}, &reply).to(kReplies);
    return call_run_main(std::move(builder).build(), {},
                         {"--read", path, "--key", "user", "--quiet", "--config",
                          "session.retry.max.attempts=1", "--allow-loss", allowed_loss});
  }();
  ::_exit(ran.ok() ? 0 : 1);
}

// NOLINTNEXTLINE(readability-function-size): the nesting is that of EXPECT_EXIT
TEST(DeadLettersOfRead, ArePrintedAndFailTheRunUnlessAllowed) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  const char* const line = "chat.csv:2: dead letter .exhausted.: HTTP 500; key=ann value=.*bad";
  EXPECT_EXIT(read_and_exit("late"), ::testing::ExitedWithCode(1), line);
  EXPECT_EXIT(read_and_exit("dead_letter"), ::testing::ExitedWithCode(0), line);
}

}  // namespace
}  // namespace weir::test::event_time::file_letters_test
