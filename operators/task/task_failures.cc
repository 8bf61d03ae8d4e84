#include "operators/task/task.h"

#include <fmt/format.h>

#include <exception>

// The members of Task that say why and where it has stopped.

namespace weir::internal {

void Task::fail_with_current_exception() {
  std::string what;
  try {
    throw;
  } catch (const std::exception& exception) {
    what = exception.what();
  } catch (...) {
    what = "an exception that is not a std::exception";
  }
  if (!context_.failed()) {
    context_.fail(
        Error(Errc::kHandlerThrew,
              fmt::format("a function of the topology threw: {}; nothing of it was committed, "
                          "correct the function or the record and start the application again",
                          what)));
  }
}

Error Task::stop_at(const PartitionGroup::Run& run, std::size_t failed) {
  const Offset offset = run.records[failed].offset.plus(passed(run.partition).records);
  counters_.count_input(readers_[run.partition].source->id, failed + 1);
  take(run, failed);
  if (!context_.blames_record()) {
    return Error(context_.status().error()).with_context("task " + task_id_);
  }
  readers_[run.partition].failed_at = offset;
  return Error(context_.status().error())
      .with_context(fmt::format("task {} at {} offset {}", parts_.id.to_string(),
                                inputs_[run.partition].to_string(), offset.value()));
}

std::optional<RecordPlace> Task::failed_record() const {
  for (std::size_t index = 0; index < readers_.size(); ++index) {
    if (readers_[index].failed_at != kNoOffset) {
      return RecordPlace{inputs_[index], readers_[index].failed_at};
    }
  }
  return std::nullopt;
}

Status Task::status_in(std::string_view activity) const {
  if (!context_.failed()) {
    return {};
  }
  return Error(context_.status().error())
      .with_context(fmt::format("task {} while {}", task_id_, activity));
}

}  // namespace weir::internal
