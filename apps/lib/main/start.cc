#include "apps/lib/import/core/history_config.h"
#include "apps/lib/main/app_log.h"
#include "apps/lib/main/load_command.h"
#include "apps/lib/main/send_order.h"
#include "apps/lib/main/topic_receiver.h"
#include "apps/lib/main/topic_trimmer.h"

#include <weir/main/start.h>
#include <weir/operators/internal/checkpoint_executor.h>
#include <weir/operators/internal/failed_rows.h>
#include <weir/runtime/internal/host_owned.h>
#include <weir/runtime/internal/pause.h>
#include <weir/runtime/internal/topic_adoption.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <optional>
#include <set>

namespace weir {
namespace main_program {
namespace {

constexpr Duration kEmbeddedStopTime = std::chrono::seconds(60);

Status prepare_user_topics(Admin& admin, const internal::UserTopics& topics,
                           const StartOptions& options) {
  std::map<std::string, TopicConfig> wanted;
  for (const auto& [name, topic] : topics.inputs) {
    wanted[name] = cli::history_config();
  }
  for (const auto& [name, topic] : topics.outputs) {
    // App::finish_input() fires timers of the future.
    wanted[name] = cli::history_config();
    wanted[name]["message.timestamp.after.max.ms"] = std::to_string(INT64_MAX);
  }
  if (!options.settings.dead_letter_topic.empty()) {
    wanted.try_emplace(options.settings.dead_letter_topic, cli::history_config());
  }
  WEIR_TRY(create_missing_topics(admin, wanted, options.partitions));
  for (const auto& [name, topic] : topics.outputs) {
    if (topic.is_table) {  // a row that does not change gets no newer record
      WEIR_TRY(internal::adopt_topic(admin, name, {{"cleanup.policy", "compact"}},
                                     internal::Adoption::kWarn));
    }
  }
  return {};
}

}  // namespace
}  // namespace main_program

// Threading: as EmbeddedApp.
class EmbeddedApp::Impl final : public internal::HostOwned {
 public:
  Impl(const Topology& topology, const AppOptions& settings)
      : topics_(internal::user_topics(topology)),
        serdes_(std::make_shared<const SerdeEnvironment>(
            SerdeEnvironment{settings.schema_registry, settings.serde_settings})) {}

  Status open(const Topology& topology, const StartOptions& options);
  Status send(const log::ProducerRecord& record);
  Status receive(const std::string& topic, Delivery deliver);
  Result<std::vector<internal::CallReply>> call(log::ProducerRecord request,
                                                std::string_view reply_topic, Duration timeout);
  Status drain(Duration timeout);
  Status close(Duration drain_timeout);
  Status error() const;
  bool is_closed() const { return is_closed_; }

  internal::ClientSerdes& serdes() { return serdes_; }
  App& app() { return *app_; }
  Backend& backend() { return log_.backend(); }

 private:
  using TopicReceiver = main_program::TopicReceiver;

  const std::string& id() const { return app_->options().application_id; }
  void fail(Error error);
  static MonotonicTime deadline_after(Duration timeout) {
    return system_clock().monotonic() + std::min<Duration>(timeout, std::chrono::years(10));
  }
  Status check_open() const;
  Status check_outside_callback(std::string_view action) const;
  Status check_not_closing() const;
  Status begin_sending();
  Status submit(const log::ProducerRecord& record, log::Producer::Callback done);
  std::vector<TopicReceiver*> receivers() const;
  Status await(MonotonicTime deadline, std::string_view awaited,
               const std::function<Result<bool>()>& is_done) const;
  Result<std::uint64_t> drain_for_close(Duration timeout);
  Status shut_down(Duration drain_timeout);

  // Each member uses only those before it.
  const internal::UserTopics topics_;
  internal::ClientSerdes serdes_;
  std::atomic<bool> has_failed_{false};
  std::atomic<bool> has_sent_{false};
  std::atomic<bool> is_closed_{false};
  std::atomic<bool> is_closing_{false};     // only callbacks may still send
  std::atomic<int> submitting_{0};          // threads in submit()
  std::atomic<std::uint64_t> accepted_{0};  // records
  mutable Mutex failure_mutex_;
  Status failure_ WEIR_GUARDED_BY(failure_mutex_);
  Mutex close_mutex_;  // held throughout close(), so that a second call waits for its result
  std::optional<Status> closed_ WEIR_GUARDED_BY(close_mutex_);
  main_program::AppLog log_;
  std::unique_ptr<Executor> executor_;
  std::unique_ptr<App> app_;
  main_program::SendOrder order_{topics_};
  std::unique_ptr<log::Producer> producer_;
  Mutex turn_;  // of the callbacks
  mutable Mutex
      mutex_;  // held while a receiver opens, so that neither close() nor a send misses it
  std::optional<main_program::TopicTrimmer> trimmer_ WEIR_GUARDED_BY(mutex_);
  std::map<std::string, std::unique_ptr<TopicReceiver>> receivers_ WEIR_GUARDED_BY(mutex_);
  bool takes_receivers_ WEIR_GUARDED_BY(mutex_) = true;
};

Status EmbeddedApp::Impl::open(const Topology& topology, const StartOptions& options) {
  WEIR_TRY(log_.open(options));
  WEIR_TRY(main_program::prepare_user_topics(backend().admin(), topics_, options));
  executor_ = internal::make_checkpoint_executor(options.settings);
  log::ProducerOptions producing;
  producing.linger_ms = 0;
  producing.batch_size = 64 << 10;
  producing.stops_at_failure = true;
  producing.may_resume = [this] { return !has_failed_; };  // only calls have failed
  WEIR_TRY_ASSIGN(producer_, log::Producer::open(backend(), producing));
  for (const auto& [name, input] : topics_.inputs) {
    WEIR_TRY_ASSIGN(const TopicDescription topic, backend().admin().describe_topic(name));
    if (topic.partitions > 1) {
      order_.note_partitions();
    }
  }
  app_ = std::make_unique<App>(topology, log_.adapt(options.settings), backend(),
                               log_.environment(*executor_));
  return app_->start();
}

void EmbeddedApp::Impl::fail(Error error) {
  const MutexLock lock(failure_mutex_);
  if (failure_.ok()) {
    // A program that only receives may make no further call that could return it.
    WEIR_ERROR("embedded application has failed application={} error=\"{}\"", id(),
               error.to_string());
    failure_ = std::move(error);
    has_failed_ = true;
  }
}

Status EmbeddedApp::Impl::error() const {
  if (!has_failed_) {
    return app_->error();
  }
  const MutexLock lock(failure_mutex_);
  return failure_;
}

Status EmbeddedApp::Impl::check_open() const {
  WEIR_TRY(check_process());
  WEIR_TRY(error());
  return is_closed_
             ? Error(Errc::kClosed, fmt::format("application {} is closed; start it again", id()))
             : Status();
}

Status EmbeddedApp::Impl::check_outside_callback(std::string_view action) const {
  if (!TopicReceiver::is_calling(turn_)) {
    return {};
  }
  return Error(Errc::kInvalidArgument,
               fmt::format("a callback cannot {} application {}, because it would wait for itself; "
                           "use another thread",
                           action, id()));
}

Status EmbeddedApp::Impl::check_not_closing() const {
  return is_closing_ && !TopicReceiver::is_calling(turn_)
             ? Error(Errc::kClosed, fmt::format("application {} is closing; start it again", id()))
             : Status();
}

// In memory, the first record settles which topics have readers.
Status EmbeddedApp::Impl::begin_sending() {
  WEIR_TRY(check_open());
  WEIR_TRY(check_not_closing());  // so that refused senders cannot keep submitting_ above zero
  if (log_.is_in_memory() && !has_sent_) {
    const MutexLock lock(mutex_);
    if (!trimmer_.has_value()) {
      std::set<std::string> received;
      for (const auto& [topic, receiver] : receivers_) {
        received.insert(topic);
      }
      trimmer_.emplace(backend().admin(), *app_, topics_, std::move(received));
    }
    has_sent_ = true;
  }
  return {};
}

// Either this sees is_closing_, or drain_for_close() waits for it and counts the record.
Status EmbeddedApp::Impl::submit(const log::ProducerRecord& record, log::Producer::Callback done) {
  ++submitting_;
  Status sent = check_not_closing();
  if (sent.ok()) {
    sent = order_.send(*producer_, record, std::move(done));
  }
  accepted_ += sent.ok() ? 1U : 0U;
  --submitting_;
  return sent;
}

Status EmbeddedApp::Impl::send(const log::ProducerRecord& record) {
  WEIR_TRY(begin_sending());
  return submit(record, [this](const Result<log::RecordMetadata>& written) {
    if (written.ok() && written->partition.partition != PartitionId(0)) {
      order_.note_partitions();  // the topic may have grown
    } else if (!written.ok()) {
      fail(Error(written.error())
               .with_context("a record of send() may not be stored; start the application again "
                             "and send what its input lacks"));
    }
  });
}

Status EmbeddedApp::Impl::receive(const std::string& topic, Delivery deliver) {
  WEIR_TRY(check_open());
  const MutexLock lock(mutex_);
  if (!takes_receivers_) {
    return Error(Errc::kClosed, fmt::format("application {} is closing; start it again", id()));
  }
  if (receivers_.contains(topic)) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("topic {} has a callback already; combine the two", topic));
  }
  if (trimmer_.has_value()) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("in memory, the records of topic {} are discarded unless it has a "
                             "callback; call receive() before the first send() or call()",
                             topic));
  }
  WEIR_TRY_ASSIGN(auto receiver,
                  TopicReceiver::open(backend(), app_->options(), topic,
                                      {.deliver = std::move(deliver),
                                       .on_failure = std::bind_front(&Impl::fail, this),
                                       .turn = &turn_,
                                       .can_resume = !log_.is_in_memory()}));
  receivers_.emplace(topic, std::move(receiver));
  return {};
}

Result<std::vector<internal::CallReply>> EmbeddedApp::Impl::call(log::ProducerRecord request,
                                                                 std::string_view reply_topic,
                                                                 Duration timeout) {
  if (request.key.is_null()) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("a call to topic {} has no key; give it the key of its session",
                             request.topic));
  }
  WEIR_TRY(begin_sending());
  WEIR_TRY_ASSIGN(const std::shared_ptr<internal::SessionCall> call,
                  internal::SessionCall::begin(
                      *app_, {request.topic, request.key.view(), reply_topic, timeout}));
  Headers headers(request.headers);
  headers.add(internal::kCallHeader, ByteView(call->id()));
  request.headers = headers.view();
  WEIR_TRY(submit(request, [call](const Result<log::RecordMetadata>& written) {
    if (written.ok()) {
      call->note_written(written->partition.partition, written->offset);
    } else {
      call->note_write_failure(written.error());
    }
  }));
  Result<std::vector<internal::CallReply>> replies = call->wait();
  if (const Status running = replies.ok() ? Status() : app_->error(); !running.ok()) {
    return Error(replies.error().code(),
                 fmt::format("{}; the application has failed: {}", replies.error().message(),
                             running.error().message()));
  }
  return replies;
}

std::vector<main_program::TopicReceiver*> EmbeddedApp::Impl::receivers() const {
  const MutexLock lock(mutex_);
  std::vector<TopicReceiver*> all;
  all.reserve(receivers_.size());
  for (const auto& [topic, receiver] : receivers_) {
    all.push_back(receiver.get());
  }
  return all;
}

Status EmbeddedApp::Impl::await(MonotonicTime deadline, std::string_view awaited,
                                const std::function<Result<bool>()>& is_done) const {
  constexpr Duration kPauseMax = std::chrono::milliseconds(20);
  for (Duration pause = std::chrono::microseconds(500);; pause = std::min(pause * 2, kPauseMax)) {
    WEIR_TRY(check_open());
    WEIR_TRY_ASSIGN(const bool has_ended, is_done());
    if (has_ended) {
      return {};
    }
    if (system_clock().monotonic() >= deadline) {
      return Error(Errc::kTimedOut,
                   fmt::format("application {} did not drain in time, because {} had records left; "
                               "allow more time",
                               id(), awaited));
    }
    internal::pause_for(pause);
  }
}

Status EmbeddedApp::Impl::drain(Duration timeout) {
  WEIR_TRY(check_outside_callback("drain"));
  WEIR_TRY(check_open());
  const MonotonicTime deadline = deadline_after(timeout);
  producer_->flush().ignore("the callback of each write has reported its error");
  WEIR_TRY_ASSIGN(const std::unique_ptr<DrainWatch> watch, app_->watch_drain());
  WEIR_TRY(await(deadline, "its topology", [&watch] { return watch->done(); }));
  WEIR_TRY(internal::check_failed_rows(*app_));
  for (TopicReceiver* const receiver : receivers()) {
    WEIR_TRY_ASSIGN(const auto ends, receiver->ends());
    WEIR_TRY(await(deadline, "a callback", [&] { return receiver->has_reached(ends); }));
  }
  return {};
}

// Returns how many of the accepted records are drained. In memory, those that arrive during a drain
// would be discarded, so it repeats until the callbacks send no more.
Result<std::uint64_t> EmbeddedApp::Impl::drain_for_close(Duration timeout) {
  const MonotonicTime deadline = deadline_after(timeout);
  std::uint64_t drained = accepted_;
  WEIR_TRY(drain(timeout));
  if (!log_.is_in_memory()) {
    return drained;
  }
  is_closing_ = true;
  const auto drain_new_records = [&]() -> Result<bool> {
    if (const std::uint64_t accepted = accepted_; accepted != drained) {
      drained = accepted;
      WEIR_TRY(drain(deadline - system_clock().monotonic()));
    }
    return submitting_ == 0 && accepted_ == drained;
  };
  WEIR_TRY(await(deadline, "its input", drain_new_records));
  return drained;
}

// The callbacks end first, because they may send and call.
Status EmbeddedApp::Impl::shut_down(Duration drain_timeout) {
  const Result<std::uint64_t> drained_records = drain_for_close(drain_timeout);
  Status drained = drained_records.status();
  if (!drained.ok() && is_retriable(drained.error().code()) && !log_.is_in_memory()) {
    drained = Status();  // the log keeps the rest
  }
  {
    const MutexLock lock(mutex_);
    takes_receivers_ = false;
  }
  for (TopicReceiver* const receiver : receivers()) {
    receiver->stop();
  }
  if (log_.is_in_memory() && drained_records.ok() && *drained_records != accepted_) {
    drained = Error(Errc::kTimedOut,
                    fmt::format("a callback sent records after application {} had drained, and in "
                                "memory they are discarded; stop sending before close()",
                                id()));
  }
  is_closed_ = true;
  producer_->close().ignore("the callback of each write has reported its error");
  Status stopped = app_->stop(std::max(main_program::kEmbeddedStopTime, app_->hand_over_max()));
  Status closed = log_.close();
  WEIR_TRY(error());
  WEIR_TRY(std::move(drained));
  return stopped.ok() ? closed : stopped;
}

Status EmbeddedApp::Impl::close(Duration drain_timeout) {
  WEIR_TRY(check_attended());
  WEIR_TRY(check_outside_callback("close"));
  const MutexLock lock(close_mutex_);
  if (!closed_.has_value()) {
    closed_ = shut_down(drain_timeout);
  }
  return *closed_;
}

Result<EmbeddedApp> start(const Topology& topology, StartOptions options) {
  WEIR_TRY(Status(topology.status()));
  if (options.application_id.empty() || options.partitions < 1) {
    return Error(Errc::kInvalidConfig,
                 "StartOptions needs an application_id, and partitions of at least 1");
  }
  options.settings.application_id = options.application_id;
  auto impl = std::make_unique<EmbeddedApp::Impl>(topology, options.settings);
  WEIR_TRY(impl->open(topology, options));
  return EmbeddedApp(std::move(impl));
}

EmbeddedApp::EmbeddedApp(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

EmbeddedApp::EmbeddedApp(EmbeddedApp&& other) noexcept = default;

EmbeddedApp::~EmbeddedApp() {
  if (impl_ == nullptr || impl_->is_closed() || !impl_->check_attended().ok()) {
    return;
  }
  if (const Status closed = close(); !closed.ok()) {
    WEIR_ERROR("application did not close cleanly application={} error=\"{}\"",
               app().options().application_id, closed.error().to_string());
  }
}

internal::ClientSerdes& EmbeddedApp::serdes() const {
  return impl_->serdes();
}
Status EmbeddedApp::send_record(const log::ProducerRecord& record) {
  return impl_->send(record);
}
Status EmbeddedApp::receive_records(const std::string& topic, Delivery deliver) {
  return impl_->receive(topic, std::move(deliver));
}
Result<std::vector<internal::CallReply>> EmbeddedApp::call_record(log::ProducerRecord request,
                                                                  std::string_view reply_topic,
                                                                  Duration timeout) {
  return impl_->call(std::move(request), reply_topic, timeout);
}
Status EmbeddedApp::drain(Duration timeout) {
  return impl_->drain(timeout);
}
App& EmbeddedApp::app() const {
  return impl_->app();
}
Backend& EmbeddedApp::backend() const {
  return impl_->backend();
}
Status EmbeddedApp::error() const {
  return impl_->error();
}
Status EmbeddedApp::close(Duration drain_timeout) {
  return impl_->close(drain_timeout);
}

}  // namespace weir
