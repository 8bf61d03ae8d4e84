#include "apps/samples/chat_sessions/talk.h"

#include "apps/lib/cli/console_server.h"
#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/cli/log_handle.h"
#include "apps/lib/cli/output.h"
#include "apps/lib/cli/progress.h"
#include "apps/lib/cli/status_server.h"
#include "apps/lib/cli/stop_signal.h"
#include "apps/lib/cli/topic_reader.h"
#include "apps/lib/input/text/escape.h"
#include "apps/samples/chat_sessions/bot.h"
#include "apps/samples/chat_sessions/chat.h"
#include "apps/samples/chat_sessions/oracle.h"

#include <weir/log/producer.h>
#include <weir/operators/session.h>
#include <weir/operators/status_pages.h>
#include <weir/runtime/clock.h>
#include <weir/runtime/endian.h>
#include <weir/runtime/http_settings.h>
#include <weir/runtime/memory_budget.h>
#include <weir/runtime/thread_annotations.h>

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <thread>
#include <unordered_map>

namespace weir::chat_sessions {
namespace {

constexpr const char* kProgram = "chat_sessions";
constexpr auto kLook = std::chrono::milliseconds(20);
constexpr auto kDrain = std::chrono::seconds(10);

class Talk {
 public:
  explicit Talk(const TalkOptions& options)
      : options_(options),
        answers_(options.topic + ".answers"),
        dead_letters_(options.topic + ".dlq"),
        bot_({.seed = options.seed, .fail_rate = options.fail_rate}, system_clock()) {}

  Status execute() {
    const MemoryBudget::Limit memory_limit(options_.memory_max_bytes);
    std::map<std::string, std::string> no_settings;
    WEIR_TRY_ASSIGN(console_settings_, cli::take_console_settings(no_settings, options_.console));
    WEIR_TRY_ASSIGN(log_, cli::LogHandle::open(options_.common, cli::Access::kCreate));
    const cli::StopSignal signal([this] { stop_ = true; });
    Status done = log_->wait_until_ready([this] { return stop_.load(); });
    if (done.ok()) {
      done = execute_on_log();
    } else if (stop_) {
      done = Status();
    }
    server_.reset();
    processor_.reset();
    Status closed = log_->close();
    return done.ok() || !log_->failure().ok() ? closed : done;
  }

  bool is_right() const {
    return violations() == 0 &&
           (is_interrupted_ || has_later_messages_ || verdict_.unanswered == 0);
  }

 private:
  Status execute_on_log() {
    WEIR_TRY(prepare_topic(options_.topic));
    WEIR_TRY(prepare_topic(answers_));
    WEIR_TRY(count_sent());
    WEIR_TRY(open_processor());
    WEIR_TRY_ASSIGN(
        server_, cli::StatusServer::open({{kHttpListen, options_.http}}, session_pages(*processor_),
                                         {kProgram, log_->state_directory(), options_.group,
                                          options_.common.quiet, log_->metrics()}));
    WEIR_TRY_ASSIGN(auto web,
                    cli::ConsoleServer::open(console_settings_, *log_,
                                             {.program = kProgram, .processor = processor_.get()}));
    const MonotonicTime began = system_clock().monotonic();
    std::thread sender([this] { send(); });
    Status worked = work();
    stop_sending_ = true;
    sender.join();
    took_ = system_clock().monotonic() - began;
    Status closed = processor_->close(SessionEngine::Close::kDrainRunning, kDrain);
    counts_ = processor_->counts();
    signals_ = processor_->signals();
    web.reset();
    server_.reset();
    processor_.reset();
    if (!worked.ok()) {
      return worked.error();
    }
    if (!closed.ok()) {
      return closed.error();
    }
    WEIR_TRY(sent());
    WEIR_TRY_ASSIGN(verdict_, check(log_->backend(), {.messages = options_.topic,
                                                      .answers = answers_,
                                                      .dead_letters = dead_letters_,
                                                      .owns = [this](ByteView session) {
                                                        return owner_.owns(session);
                                                      }}));
    WEIR_TRY(note_later_messages());
    print();
    return {};
  }

  // Adding partitions would move sessions and lose their order, so the topic is set to refuse it.
  Status prepare_topic(const std::string& name) {
    const TopicConfig ordered{{"weir.ordered", "true"}};
    Admin& admin = log_->admin();
    const Result<TopicDescription> topic = admin.describe_topic(name);
    if (!topic.ok()) {
      const Status made = admin.create_topic({name, options_.partitions, ordered}).status();
      return !made.ok() && made.error().code() == Errc::kTopicExists ? Status() : made;
    }
    return options_.common.is_cluster() || topic->config.contains("weir.ordered")
               ? Status()
               : admin.alter_topic(name, ordered, {});
  }

  // How far each session of this seed was sent by earlier runs: this one goes on behind it. A crash
  // keeps a prefix of a partition, so also of each session, but not of all together.
  Status count_sent() {
    WEIR_TRY_ASSIGN(const auto reader, cli::TopicReader::open(log_->backend(), options_.topic));
    return reader->update_to_end([this](const RecordView& record) -> Status {
      if (owner_.owns(record.key.view_or_empty())) {
        ++sent_before_[std::string(record.key.view())];
      }
      return {};
    });
  }
  bool was_sent(const Message& message) const {
    const auto found = sent_before_.find(message.session);
    return found != sent_before_.end() && message.number <= found->second;
  }

  Status open_processor() {
    SessionProcessorOptions processing;
    processing.group = options_.group;
    processing.topics = {options_.topic};
    processing.outputs = {answers_};
    processing.lanes.workers = options_.workers;
    processing.lanes.workers_max = std::max(options_.workers, options_.workers_max);
    processing.lanes.commit_interval = std::chrono::milliseconds(200);
    processing.lanes.retry.backoff_base = std::chrono::milliseconds(options_.back_off_ms);
    processing.lanes.retry.attempts_max = options_.attempts_max;
    processing.lanes.retry.on_exhausted =
        options_.is_quarantined ? OnExhausted::kQuarantine : OnExhausted::kDeadLetter;
    processing.lanes.seed = options_.seed;
    if (options_.guarantee == "exactly_once_v2") {
      processing.processing_guarantee = ProcessingGuarantee::kExactlyOnceV2;
      processing.lanes.commit_interval = std::chrono::milliseconds(50);
    } else {
      processing.skips_applied = true;
    }
    if (!log_->bootstrap_servers().empty()) {
      // A restart after a crash waits this long for its predecessor to leave the group.
      processing.member.emplace().session_timeout = std::chrono::seconds(10);
    }
    processing.dead_letter_topic = dead_letters_;
    processing.state_dir = log_->state_directory();
    WEIR_TRY_ASSIGN(processor_, SessionProcessor::open(
                                    log_->backend(), system_clock(), std::move(processing),
                                    [this](const SessionRecord& record, SessionContext& session) {
                                      return bot_(record, session);
                                    }));
    return {};
  }

  void send() {
    Status sent = send_all();
    {
      const MutexLock lock(mutex_);
      sent_ = std::move(sent);
    }
    is_sent_ = true;
    processor_->wake();
  }

  Status sent() {
    const MutexLock lock(mutex_);
    return sent_;
  }

  Status send_all() {
    log::ProducerOptions producing;
    producing.batch_size = 64 << 10;
    WEIR_TRY_ASSIGN(const std::unique_ptr<log::Producer> producer,
                    log::Producer::open(log_->backend(), producing));
    Chat chat(options_.seed, options_.sessions, options_.nonsense);
    const MonotonicTime began = system_clock().monotonic();
    std::uint64_t sent = 0;
    for (std::uint64_t i = 0; i < options_.messages && !stop_sending_ && !stop_; ++i) {
      const Message message = chat.next();
      if (was_sent(message)) {
        continue;
      }
      MonotonicTime sent_at = system_clock().monotonic();
      if (options_.rate > 0) {
        const auto due = std::chrono::nanoseconds(1'000'000'000 * sent++ / options_.rate);
        wait_until(began + due);
        sent_at = began + due;  // intended: a late sender makes no latency look better
      }
      char bytes[sizeof(std::int64_t)];
      store_be(bytes, sent_at.count());
      Headers headers;
      headers.add(kSentAt, ByteView(bytes, sizeof(bytes)));
      WEIR_TRY(producer->send({.topic = options_.topic,
                               .partition = {},
                               .key = ByteView(message.session),
                               .value = ByteView(message.line),
                               .headers = headers.view()}));
    }
    return producer->flush();
  }

  // Or until the run ends.
  void wait_until(MonotonicTime due) {
    const MutexLock lock(mutex_);
    while (!stop_ && !stop_sending_) {
      const Duration left = due - system_clock().monotonic();
      if (left <= Duration::zero()) {
        return;
      }
      ended_.wait_for(mutex_, std::min<Duration>(left, kLook));
    }
  }

  // Until everything is handled and committed, a signal or an error.
  Status work() {
    const cli::Progress progress(options_.common, [this] { return progress_text(); });
    while (!stop_) {
      WEIR_TRY(log_->failure());
      WEIR_TRY(processor_->run_once(kLook));
      if (is_sent_) {
        WEIR_TRY(sent());
        WEIR_TRY_ASSIGN(const bool is_done, has_ended());
        if (is_done) {
          return {};
        }
      }
    }
    is_interrupted_ = true;
    return {};
  }

  // Partitions of other members of the group are judged by their committed offsets. A member
  // without partitions waits until the others leave.
  Result<bool> has_ended() {
    const auto owned = processor_->positions();
    const std::int32_t count = partition_count();
    if (owned.empty() || count == 0) {
      return false;
    }
    std::map<TopicPartition, Offset> positions(owned.begin(), owned.end());
    if (std::ssize(owned) < count) {
      const auto committed = log_->admin().group_offsets(options_.group);
      if (!committed.ok()) {
        return is_retriable(committed.error().code()) ? Result<bool>(false) : committed.error();
      }
      for (const auto& [partition, at] : *committed) {
        positions.emplace(partition, at.offset);
      }
    }
    handled_ends_.clear();
    for (std::int32_t i = 0; i < count; ++i) {
      const TopicPartition partition{options_.topic, PartitionId(i)};
      WEIR_TRY_ASSIGN(const PartitionOffsets at, log_->admin().offsets(partition));
      if (positions.emplace(partition, at.log_start).first->second < at.high_watermark) {
        return false;
      }
      handled_ends_.emplace(partition, at.high_watermark);
    }
    return true;
  }

  // Messages that another process sent after has_ended() need not be answered yet.
  Status note_later_messages() {
    for (const auto& [partition, end] : handled_ends_) {
      WEIR_TRY_ASSIGN(const PartitionOffsets at, log_->admin().offsets(partition));
      has_later_messages_ = has_later_messages_ || at.high_watermark > end;
    }
    return {};
  }

  std::int32_t partition_count() {
    const auto topic = log_->admin().describe_topic(options_.topic);
    return topic.ok() ? topic->partitions : 0;
  }

  std::string progress_text() const {
    const SessionCounts counts = processor_->counts();
    return fmt::format(
        "handled {}  retries {}  dead letters {}  order violations {}  p99 {:.1f} ms",
        counts.handled, counts.retries, counts.dead_letters, bot_.order_violations(),
        bot_.latencies().milliseconds(0.99));
  }

  std::uint64_t violations() const { return bot_.order_violations() + verdict_.violations; }

  void print() const {
    const double seconds = std::chrono::duration<double>(took_).count();
    const double rate = seconds > 0 ? static_cast<double>(signals_.terminal) / seconds : 0;
    const bool is_json = options_.common.format == cli::Format::kJson;
    const char* const shape =
        is_json
            ? R"({{"sessions":{},"messages":{},"answers":{},"repeatedAnswers":{},"unanswered":{},)"
              R"("orderViolations":{},"retries":{},"deadLetters":{},"handled":{},)"
              R"("ratePerSecond":{:.0f},"p50Ms":{:.2f},"p99Ms":{:.2f},"interrupted":{}}})"
              "\n"
            : "sessions          {}\nmessages          {}\nanswers           {}\n"
              "repeated answers  {}\nunanswered        {}\norder violations  {}\n"
              "retries           {}\ndead letters      {}\nhandled now       {}\n"
              "rate              {:.0f} messages/s\nlatency p50       {:.2f} ms\n"
              "latency p99       {:.2f} ms\ninterrupted       {}\n";
    cli::Output out;
    out.write(fmt::format(fmt::runtime(shape), verdict_.sessions, verdict_.messages,
                          verdict_.answers, verdict_.repeated, verdict_.unanswered, violations(),
                          counts_.retries, verdict_.dead_letters, signals_.terminal, rate,
                          bot_.latencies().milliseconds(0.5), bot_.latencies().milliseconds(0.99),
                          is_interrupted_));
    if (!verdict_.first_violation.empty()) {
      cli::say("{}: {}\n", kProgram, cli::escaped(verdict_.first_violation));
    }
  }

  const TalkOptions& options_;
  const std::string answers_;
  const std::string dead_letters_;
  Chat owner_{options_.seed, 1, 0};  // only for its names
  cli::ConsoleSettings console_settings_;
  std::unique_ptr<cli::LogHandle> log_;
  Bot bot_;
  std::unique_ptr<SessionProcessor> processor_;
  std::unique_ptr<cli::StatusServer> server_;                   // of the processor
  std::unordered_map<std::string, std::uint64_t> sent_before_;  // messages, by session
  std::atomic<bool> stop_{false};
  std::atomic<bool> stop_sending_{false};
  std::atomic<bool> is_sent_{false};
  Mutex mutex_;
  CondVar ended_;
  Status sent_ WEIR_GUARDED_BY(mutex_);
  bool is_interrupted_ = false;
  bool has_later_messages_ = false;
  std::map<TopicPartition, Offset> handled_ends_;
  Duration took_{};
  SessionCounts counts_;
  SessionSignals signals_;
  Verdict verdict_;
};

}  // namespace

int talk(const TalkOptions& options) {
  Talk talk(options);
  const Status done = talk.execute();
  if (!done.ok()) {
    return cli::report(kProgram, done.error());
  }
  return talk.is_right() ? cli::kOk : cli::kRuntimeFailure;
}

}  // namespace weir::chat_sessions
