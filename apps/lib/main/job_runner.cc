#include "apps/lib/main/job_runner.h"

#include "apps/lib/cli/export_types.h"
#include "apps/lib/export/core/outage.h"

#include <weir/runtime/internal/host_owned.h>
#include <weir/runtime/internal/job_record.h>
#include <weir/runtime/logger.h>

#include <algorithm>
#include <utility>

namespace weir::main_program {
namespace {

using internal::JobRecord;

// Waits until the export that has taken over has ended. Returns false if it never reports, and so
// does not use this log. `seen` is the time of the last report that this instance has made or read.
bool await_successor(Backend& log, const std::string& group, const ExportOptions& options,
                     Timestamp& seen) {
  constexpr std::chrono::milliseconds kHeartbeat(JobRecord::kHeartbeatMs);
  constexpr std::chrono::seconds kPoll(1);
  bool has_reported = false;
  exporting::wait_unless_stopped(kHeartbeat, options.stop);
  for (Duration silence{}; !options.stop.stop_requested(); silence += kPoll) {
    const auto offsets = log.admin().group_offsets(group);
    const auto report = offsets.ok() && !offsets->empty()
                            ? JobRecord::decode(offsets->front().second.metadata)
                            : std::nullopt;
    if (report && std::exchange(seen, report->time) != report->time) {
      if (report->state > JobRecord::State::kPaused) {
        break;
      }
      if (!std::exchange(has_reported, true)) {
        WEIR_WARN("another instance exports {}; this one waits until it has ended", options.topic);
      }
      silence = {};
    } else if (!offsets.ok() && is_retriable(offsets.error().code())) {
      silence = {};  // the application ends if the outage lasts
    } else if (silence >= 4 * kHeartbeat) {
      return has_reported;
    }
    exporting::wait_unless_stopped(kPoll, options.stop);
  }
  return true;
}

}  // namespace

JobRunner::JobRunner(std::vector<Job> jobs, const Topology& topology, const Options& options)
    : jobs_(std::move(jobs)), follows_(options.follows), steps_(jobs_, topology, follows_) {
  const internal::OutputTypes types = internal::output_types(topology);
  for (Job& job : jobs_) {
    ImportOptions& in = job.import_options;
    ExportOptions& out = job.export_options;
    in.follow = out.follow = options.follows;
    in.stop = out.stop = stop_.get_token();
    in.resync = in.resync || options.resyncs;
    in.partitions = options.partitions.value_or(in.partitions);
    in.on_progress = [this, name = in.name,
                      own = std::move(in.on_progress)](const ImportProgress& progress) {
      if (own) {
        own(progress);
      }
      const MutexLock lock(mutex_);
      const ImportProgress before = std::exchange(imports_[name], progress);
      if (!before.has_started) {
        bell_.ring();
      }
      if (before.imported != progress.imported) {
        steps_.note_input();
      }
    };
    if (const auto type = types.find(out.topic); type != types.end()) {
      out.find_types = [known = cli::export_types_of(type->second, "_")] { return known; };
    }
  }
}

void JobRunner::launch(std::function<Status()> work) {
  threads_.emplace_back([this, work = std::move(work)] {
    const internal::UserCodeScope scope;
    Status done;
    try {
      done = work();
    } catch (const std::exception& thrown) {
      done = Error(Errc::kHandlerThrew, std::string("a job threw: ") + thrown.what());
    } catch (...) {
      done = Error(Errc::kHandlerThrew, "a job threw an exception that is not a std::exception");
    }
    if (!done.ok()) {
      const MutexLock lock(mutex_);
      failure_ = failure_.ok() ? done : failure_;
      stop();
    }
  });
}

bool JobRunner::have_imports_started() {
  return std::ranges::all_of(jobs_, [this](const Job& job) {
    const MutexLock lock(mutex_);
    return job.source == nullptr || imports_[job.import_options.name].has_started;
  });
}

// An input that is missing must not be created before an import has had the chance.
Status JobRunner::start_inputs(Backend& log, const std::vector<std::string>& inputs) {
  for (const Job& job : jobs_) {
    if (job.source != nullptr) {
      launch([this, &log, &job] {
        return importing::run_gated_import(log, *job.source, job.import_options,
                                           steps_.gate_of(job))
            .status();
      });
    }
  }
  if (threads_.empty()) {
    return {};
  }
  if (!follows_) {
    threads_.clear();
    WEIR_TRY(steps_.await_ended_imports(log.admin(), stop_.get_token()));
  }
  const auto is_missing = [&log](const std::string& topic) {
    return !log.admin().describe_topic(topic).ok();
  };
  while (!stop_.stop_requested() && !have_imports_started() &&
         std::ranges::any_of(inputs, is_missing)) {
    bell_.wait(std::chrono::seconds(1));
  }
  for (const std::string& input : inputs) {
    const auto is_named_like_it = [&input](const Job& job) {
      return job.source != nullptr && input.starts_with(job.import_options.name + ".");
    };
    if (!stop_.stop_requested() && std::ranges::any_of(jobs_, is_named_like_it) &&
        is_missing(input)) {
      WEIR_WARN("no import has created input topic {}; check its name and the publication", input);
    }
  }
  return failure();
}

// Each instance that starts takes the export over. The others wait until it no longer reports.
Status JobRunner::export_in_turn(Backend& log, const Job& job) {
  const ExportOptions& options = job.export_options;
  const std::string group =
      internal::export_group(options.topic, job.destination->location(options.topic));
  for (Timestamp reported = kNoTimestamp;;) {
    const Status done = exporting::run_export_in_steps(log, *job.destination, options,
                                                       steps_.cuts_of(job), &reported)
                            .status();
    const bool is_superseded = !done.ok() && (done.error().code() == Errc::kFenced ||
                                              done.error().code() == Errc::kLocked);
    if (!is_superseded || !follows_ || !await_successor(log, group, options, reported)) {
      return done;
    }
  }
}

void JobRunner::launch_exports(Backend& log) {
  for (const Job& job : jobs_) {
    if (job.destination != nullptr) {
      launch([this, &log, &job] { return export_in_turn(log, job); });
    }
  }
}

std::jthread JobRunner::start_outputs(Backend& log, App& app) {
  if (follows_) {
    launch_exports(log);
  }
  if (!follows_ || !steps_.has_exports()) {
    return {};
  }
  return std::jthread(
      [this, &log, &app](const std::stop_token& stop) { steps_.run(log.admin(), app, stop); });
}

void JobRunner::collect_metrics(std::vector<MetricSample>& samples) {
  steps_.collect_metrics(samples);
  const MutexLock lock(mutex_);
  for (const auto& [name, progress] : imports_) {
    add_import_metrics(name, progress, samples);
  }
}

Status JobRunner::failure() {
  const MutexLock lock(mutex_);
  return failure_;
}

void JobRunner::stop() {
  stop_.request_stop();
  bell_.ring();
}

Status JobRunner::finish(Backend& log, bool has_ended) {
  if (has_ended && !follows_) {
    WEIR_TRY(steps_.cut(log.admin()));
    launch_exports(log);
  } else {
    stop();
  }
  threads_.clear();
  return failure();
}

}  // namespace weir::main_program
