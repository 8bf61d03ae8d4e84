#include "operators/app/run_recorder.h"

#include <weir/operators/internal/plan_topics.h>
#include <weir/operators/status_pages.h>
#include <weir/runtime/logger.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::internal {
namespace {

// A shorter run writes nothing, and an instance that has left has recorded why by then.
constexpr Duration kRunUpdateDelay = std::chrono::seconds(2);
constexpr Duration kRunEndWaitMax = std::chrono::seconds(3);
constexpr Duration kRunRetryDelay = std::chrono::seconds(30);
// A failure without a record is over when an instance has run for this long.
constexpr Duration kRecoveredAfter = std::chrono::seconds(10);
constexpr std::size_t kFailureMessageBytesMax = 4096;

// A file that is older than the lock was left by a killed run.
std::string own_status_address(FileSystem& files, const AppOptions& options) {
  const std::string folder = StateDirectory::path_of(options.state_dir, options.application_id);
  const std::string path = join_path(folder, kHttpAddressFile);
  const Result<FileInfo> written = files.info(path);
  const Result<FileInfo> locked = files.info(StateDirectory::lock_path(folder));
  const Result<std::string> text = read_file(files, path);
  return written.ok() && locked.ok() && text.ok() && written->modified >= locked->modified
             ? text->substr(0, text->find_first_of(" \n"))
             : "";
}

}  // namespace

bool RunRecorder::is_enabled() const {
  return !core_.options().manual_stepping && core_.peers().has_groups() && is_log_reachable_;
}

bool RunRecorder::has_overcome(const RunFailure& failure, Stage stage) const {
  if (!failure.has_record()) {
    return stage == Stage::kEnding ||
           (running_since_.has_value() && core_.now() - *running_since_ >= kRecoveredAfter);
  }
  if (!core_.is_input(failure.partition.topic) && !core_.is_repartition(failure.partition.topic)) {
    return true;  // the program no longer reads the topic
  }
  const std::map<TopicPartition, Offset> committed = core_.committed_offsets();
  const auto found = committed.find(failure.partition);
  return found != committed.end() && found->second > failure.offset;
}

void RunRecorder::observe(std::optional<std::set<std::string>> members) {
  is_log_reachable_ = members.has_value();
  if (!is_enabled() || !await_update(Duration::zero())) {
    return;
  }
  const MonotonicTime now = core_.now();
  if (core_.state() != AppState::kRunning) {
    running_since_.reset();
  } else if (!running_since_.has_value()) {
    running_since_ = now;
  }
  if (members != members_) {
    members_ = std::move(members);
    update_at_ = update_at_.value_or(now + kRunUpdateDelay);
  }
  if (!update_at_.has_value() && failure_.has_value() && has_overcome(*failure_, Stage::kRunning)) {
    update_at_ = now;
  }
  if (!update_at_.has_value() || now < *update_at_) {
    return;
  }
  update_at_.reset();
  start_update(Stage::kRunning);
}

void RunRecorder::start_update(Stage stage) {
  // If no thread can be started, await_update() does the work.
  update_ = std::async(std::launch::async | std::launch::deferred,
                       [this, stage, earlier = std::move(update_)] {
                         if (earlier.valid()) {
                           earlier.wait();
                         }
                         return update(stage);
                       });
}

bool RunRecorder::await_update(Duration wait) {
  if (!update_.valid()) {
    return true;
  }
  if (update_.wait_for(wait) == std::future_status::timeout) {
    return false;
  }
  if (const Status updated = update_.get(); !updated.ok()) {
    update_at_ = core_.now() + kRunRetryDelay;
    WEIR_DEBUG("cannot record the run of the application application={} error=\"{}\"",
               core_.options().application_id, updated.error().to_string());
  }
  return true;
}

void RunRecorder::finish(Duration wait) {
  // After an outage, the attempt would only delay the exit.
  const Status error = core_.error();
  const bool is_outage =
      !error.ok() && is_retriable(error.error().code()) && !core_.failed_record().has_value();
  if (std::exchange(is_finished_, true) || !is_enabled() || is_outage) {
    return;
  }
  start_update(Stage::kEnding);
  await_update(std::min(wait, kRunEndWaitMax));
}

Status RunRecorder::update(Stage stage) {
  const AppOptions& options = core_.options();
  const Timestamp now = core_.environment().clock.now();
  WEIR_TRY_ASSIGN(const ApplicationRuns recorded,
                  read_runs_of(core_.backend(), options.application_id));
  ApplicationRuns wanted = recorded;
  // The members have taken over the tasks of an instance that died.
  std::erase_if(wanted.instances, [&](const auto& entry) {
    return entry.first == core_.process_id() || (members_ && !members_->contains(entry.first));
  });
  if (stage == Stage::kRunning && members_ && members_->contains(core_.process_id())) {
    own_ = {own_.has_value() ? own_->recorded_at : now, options.session_timeout_ms,
            options.commit_interval_ms, own_status_address(core_.environment().files, options)};
    wanted.instances[core_.process_id()] = *own_;
  }
  if (const Status error = core_.error(); !error.ok()) {
    const RecordPlace record = core_.failed_record().value_or(RecordPlace());
    RunFailure failure{now, record.partition, record.offset,
                       error.error().message().substr(0, kFailureMessageBytesMax)};
    // A restart that fails in the same way writes nothing.
    if (!recorded.failure.has_value() || recorded.failure->message != failure.message) {
      wanted.failure = std::move(failure);
    }
  } else if (wanted.failure.has_value() && has_overcome(*wanted.failure, stage)) {
    wanted.failure.reset();
  }
  WEIR_TRY(write_application_runs(core_.backend(), options.application_id, recorded, wanted));
  failure_ = std::move(wanted.failure);
  return {};
}

}  // namespace weir::internal
