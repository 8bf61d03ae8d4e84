#include "apps/lib/cli/topic_reader.h"
#include "tests/event_time/main/own_process.h"

#include <weir/log/embedded_log.h>
#include <weir/main.h>
#include <weir/runtime/internal/temporary_directory.h>
#include <weir/state/json_serde.h>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cstdio>
#include <fstream>
#include <map>
#include <sstream>

// A program whose lanes share their input with a count.
namespace weir::test::event_time::shared_input_test {

struct Message {
  std::string user;
  std::string text;
};
WEIR_JSON(Message, user, text)

namespace {

constexpr Topic<std::string, Message> kChat{"chat"};
constexpr Topic<std::string, std::string> kReplies{"replies"};
constexpr Topic<std::string, std::int64_t> kUsage{"usage"};
constexpr Lanes<std::string, std::string, std::string> kBot{"bot"};

// Each reply is everything that its user has written.
Topology chat_topology() {
  StreamBuilder builder;
  const auto messages = builder.from(kChat);
  messages.group_by_key().count({"usage"}).to_stream().to(kUsage);
  messages
      .in_lanes(kBot,
                [](const Record<std::string, Message>& message, auto& lane) {
                  lane.state() = lane.state().value_or("") + message.value.text;
                  lane.forward({.key = message.key, .value = *lane.state()});
                  return Outcome::ok();
                })
      .to(kReplies);
  return std::move(builder).build();
}

std::string write_chat(const std::string& folder) {
  std::string path = folder + "/chat.csv";
  std::ofstream(path) << "user,text\nraj,a\nmia,b\nraj,c\nli,d\nraj,e\nmia,f\n";
  return path;
}

Status check_text(const std::string& actual, const std::string& expected) {
  return actual == expected
             ? Status()
             : Error(Errc::kCorrupt, fmt::format("expected\n{}\nbut found\n{}", expected, actual));
}

// A line for each key, with its values in order.
template <class V>
Result<std::string> values_by_key(Backend& log, Topic<std::string, V> topic) {
  std::map<std::string, std::string> values;
  WEIR_TRY_ASSIGN(const auto reader, cli::TopicReader::open(log, std::string(topic.name)));
  WEIR_TRY(reader->update_to_end([&](const RecordView& record) {
    values[std::string(record.key.view())] +=
        fmt::format(" {}", Serde<V>::read(record.value.view()).value());
    return Status();
  }));
  std::string text;
  for (const auto& [key, list] : values) {
    text += fmt::format("{}:{}\n", key, list);
  }
  return text;
}

TEST(LanesWithSharedInput, RunOnADataDirectory) {
  expect_in_own_process([]() -> Status {
    internal::TemporaryDirectory directory;
    WEIR_TRY_ASSIGN(const std::string root, directory.create("weir-chat"));
    WEIR_TRY(call_run_main(chat_topology(), {.statestore_cache_max_bytes = 0},
                           {"--data", root + "/data", "--partitions", "3", "--load",
                            write_chat(root), "--key", "user", "--until-end"}));
    WEIR_TRY_ASSIGN(const auto log, log::EmbeddedLog::open(root + "/data"));
    WEIR_TRY_ASSIGN(const std::string replies, values_by_key(*log, kReplies));
    WEIR_TRY(check_text(replies, "li: d\nmia: b bf\nraj: a ac ace\n"));
    WEIR_TRY_ASSIGN(const std::string usage, values_by_key(*log, kUsage));
    return check_text(usage, "li: 1\nmia: 1 2\nraj: 1 2 3\n");
  });
}

TEST(LanesWithSharedInput, RunOnAFile) {
  expect_in_own_process([]() -> Status {
    internal::TemporaryDirectory directory;
    WEIR_TRY_ASSIGN(const std::string root, directory.create("weir-chat"));
    const std::string output = root + "/stdout";
    if (std::freopen(output.c_str(), "w", stdout) == nullptr) {
      return Error(Errc::kIo, "cannot create " + output);
    }
    WEIR_TRY(call_run_main(chat_topology(), {}, {"--read", write_chat(root), "--key", "user"}));
    std::ostringstream printed;
    printed << std::ifstream(output).rdbuf();
    return check_text(printed.str(),
                      "replies\traj\ta\nreplies\tmia\tb\nreplies\traj\tac\n"
                      "replies\tli\td\nreplies\traj\tace\nreplies\tmia\tbf\n"
                      "usage\tli\t1\nusage\tmia\t2\nusage\traj\t3\n");
  });
}

// Both the count and the lanes drop each row.
TEST(LanesWithSharedInput, ReportRowsWithoutAKey) {
  expect_in_own_process([]() -> Status {
    internal::TemporaryDirectory directory;
    WEIR_TRY_ASSIGN(const std::string root, directory.create("weir-chat"));
    WEIR_TRY_ASSIGN(FileRun run, run_files(chat_topology(), {{kChat, write_chat(root)}}));
    return check_text(std::to_string(run.dropped["null_key"]), "12");
  });
}

}  // namespace
}  // namespace weir::test::event_time::shared_input_test
