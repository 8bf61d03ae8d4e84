// The process that one of its own messages ends, again and again.
//   crash_poison DIRECTORY SEED 0     sends when the topic is empty, handles to the end
// Reports on stdout: handle SESSION NUMBER ATTEMPT, closed.
#include "tests/crash/pipeline/killed_program.h"
#include "tests/crash/support/poisoned_talk.h"

#include <weir/log/embedded_log.h>
#include <weir/log/producer.h>
#include <weir/operators/session.h>

#include <fmt/format.h>

#include <cstdlib>
#include <string>
#include <sys/resource.h>

namespace weir::crash {
namespace {

Status send_all(log::EmbeddedLog& log) {
  WEIR_TRY_ASSIGN(const auto producer, log::Producer::open(log, {}));
  for (int number = 1; number <= kPoisonedMessages; ++number) {
    for (int session = 0; session < kPoisonedSessions; ++session) {
      const std::string key = fmt::format("s{}", session);
      const std::string value = std::to_string(number);
      WEIR_TRY(producer->send({.topic = kPoisonedTopic,
                               .partition = {},
                               .key = ByteView(key),
                               .value = ByteView(value),
                               .headers = {}}));
    }
  }
  return producer->flush();
}

Outcome handle(const SessionRecord& record) {
  const ByteView session = record.session.view();
  const ByteView number = record.record.value.view();
  report(fmt::format("handle {} {} {}", session, number, record.attempt));
  if (session == kPoisonedSession && number == kPoison) {
    std::abort();
  }
  return Outcome::ok();
}

Result<bool> has_ended(log::EmbeddedLog& log, const SessionProcessor& processor) {
  const auto positions = processor.positions();
  for (const auto& [partition, offset] : positions) {
    WEIR_TRY_ASSIGN(const PartitionOffsets at, log.admin().offsets(partition));
    if (offset < at.high_watermark) {
      return false;
    }
  }
  return !positions.empty();
}

Status run(const KilledArguments& arguments) {
  WEIR_TRY_ASSIGN(const auto log, log::EmbeddedLog::open(arguments.directory, {}));
  const auto made = log->admin().create_topic({kPoisonedTopic, 1, {}});
  if (made.ok()) {
    WEIR_TRY(send_all(*log));
  }
  SessionProcessorOptions options;
  options.group = "poisoned";
  options.topics = {kPoisonedTopic};
  options.lanes.workers = 2;
  options.lanes.commit_interval = std::chrono::milliseconds(20);
  options.state_dir = log->state_directory();
  WEIR_TRY_ASSIGN(const auto processor,
                  SessionProcessor::open(
                      *log, system_clock(), std::move(options),
                      [](const SessionRecord& record, SessionContext&) { return handle(record); }));
  for (bool is_done = false; !is_done;) {
    WEIR_TRY(processor->run_once(std::chrono::milliseconds(10)));
    WEIR_TRY_ASSIGN(is_done, has_ended(*log, *processor));
  }
  WEIR_TRY(processor->close(SessionEngine::Close::kDrainRunning, std::chrono::seconds(30)));
  report("closed");
  return log->close();
}

}  // namespace
}  // namespace weir::crash

int main(int argc, char** argv) {
  const rlimit no_core{0, 0};
  ::setrlimit(RLIMIT_CORE, &no_core);
  return weir::crash::run_killed(argc, argv, "crash_poison", "0", weir::crash::run);
}
