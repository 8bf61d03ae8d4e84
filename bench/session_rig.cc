#include "bench/session_rig.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <numeric>
#include <utility>

namespace weir::bench {
namespace {

constexpr auto kPatience = std::chrono::seconds(60);

}  // namespace

Status OrderCheck::finish(std::uint64_t messages) const {
  WEIR_TRY(expect_equal(violations_.load(), 0, "count of messages out of order"));
  return expect_equal(std::accumulate(next_.begin(), next_.end(), std::uint64_t{0}), messages,
                      "count of messages handled");
}

void CheckingWorker::end(const Message& message) {
  order_.take(message);
  ++done_;
  if (clock_ != nullptr) {
    ended_ = clock_->monotonic() - start_;
    if (message.work == Duration::zero()) {
      times_.push_back(ended_ - message.arrival);
    }
  }
}

void CheckingWorker::run(LaneRuns& runs) {
  while (!waiting_.empty() && waiting_.front().due <= runs.now()) {
    end(waiting_.front().message);
    runs.finish(waiting_.front().run, Outcome::ok());
    waiting_.pop_front();
  }
  Attempt attempt;
  while (runs.next(attempt)) {
    const Message message = message_of(*attempt.record);
    if (attempt.number == 1 && message.backoff > Duration::zero()) {
      Outcome outcome;
      outcome.kind = Outcome::Kind::kRetry;
      outcome.min_delay = clock_ != nullptr ? message.backoff : Duration::zero();
      runs.finish(attempt.run, std::move(outcome));
    } else if (message.work > Duration::zero()) {
      waiting_.push_back({attempt.run, message, runs.now() + message.work});
    } else {
      end(message);
      runs.finish(attempt.run, Outcome::ok());
    }
  }
}

void CheckingWorker::write(std::span<const DeadLetter> letters, LaneRuns& runs) {
  for (const DeadLetter& letter : letters) {
    runs.answer_letter(letter.id, true);
  }
}

SessionOptions rig_options() {
  SessionOptions options;
  options.retry.backoff_base = Duration::zero();
  options.retry.jitter = 0;
  return options;
}

Status SessionRig::open(const SessionOptions& options, const Clock& clock, Group& group,
                        RecordSource& source) {
  SessionEngine::Parts parts;
  parts.clock = &clock;
  parts.group = &group;
  parts.source = &source;
  parts.make_worker = [this](std::uint32_t) -> std::unique_ptr<LaneWorker> {
    return std::move(made_);
  };
  parts.make_writer = [] { return std::make_unique<CheckingWorker>(0, nullptr, MonotonicTime()); };
  parts.start_offset = [](const TopicPartition&) { return Offset(0); };
  WEIR_TRY_ASSIGN(engine_, SessionEngine::open(options, std::move(parts), {"messages"}));
  return {};
}

Status SessionRig::run_until(std::uint64_t messages) {
  std::uint64_t done = engine_->signals().terminal;
  MonotonicTime since = system_clock().monotonic();
  while (done < messages) {
    WEIR_TRY(engine_->run_once(std::chrono::milliseconds(1)));
    if (const std::uint64_t now_done = engine_->signals().terminal; now_done != done) {
      done = now_done;
      since = system_clock().monotonic();
    } else if (system_clock().monotonic() - since > kPatience) {
      return Error(Errc::kTimedOut, fmt::format("{} of {} messages were handled", done, messages));
    }
  }
  return {};
}

Status SessionRig::close(std::uint64_t messages) {
  WEIR_TRY(engine_->close(SessionEngine::Close::kDrainQueued, kPatience));
  return worker_->order().finish(messages);
}

Status SessionRig::measure(Run& run) {
  run.start();
  const double before = thread_cpu_ns();
  WEIR_TRY(run_until(run.items()));
  WEIR_TRY(close(run.items()));
  const double polling = thread_cpu_ns() - before;  // within the run, so that it is a part of it
  run.stop();
  const auto messages = static_cast<double>(run.items());
  run.note("polling_cpu", polling / messages, "ns/message");
  run.note("others_cpu", std::max(0.0, run.cpu_ns() - polling) / messages, "ns/message");
  return {};
}

Status MemoryRig::check_committed(std::uint64_t messages) const {
  return expect_equal(static_cast<std::uint64_t>(group.last_commit().value()), messages,
                      "the committed offset");
}

void WakeProbe::stop() {
  is_stopping_.store(true);
  if (thread_.joinable()) {
    thread_.join();
  }
}

void WakeProbe::run() {
  constexpr auto kStep = std::chrono::milliseconds(1);
  while (lateness_.empty() || !is_stopping_.load()) {
    const MonotonicTime before = system_clock().monotonic();
    std::this_thread::sleep_for(kStep);
    lateness_.push_back(system_clock().monotonic() - before - kStep);
  }
}

}  // namespace weir::bench
