#include "operators/plan/plan.h"
#include "operators/task/dead_letter_sink.h"
#include "operators/task/task_trace.h"

#include <weir/operators/internal/flow.h>
#include <weir/operators/internal/run_observer.h>
#include <weir/operators/internal/sink_nodes.h>
#include <weir/runtime/internal/error_text.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <cxxabi.h>
#include <memory>
#include <stdexcept>
#include <typeinfo>
#include <utility>

namespace weir::internal {

namespace {

// An error that a user's function returned.
struct ReturnedError {
  Error error;
};

struct Thrown {
  std::string type;
  Error error;
  const char* verb = "threw";
};

// Of the exception that is being handled.
Thrown describe_exception() {
  try {
    throw;
  } catch (const ReturnedError& returned) {
    return {std::string(errc_name(returned.error.code())), returned.error, "returned an error"};
  } catch (const std::exception& exception) {
    int status = 0;
    const std::unique_ptr<char, void (*)(void*)> name(
        abi::__cxa_demangle(typeid(exception).name(), nullptr, nullptr, &status), std::free);
    return {status == 0 ? name.get() : typeid(exception).name(),
            Error(Errc::kHandlerThrew, exception.what())};
  } catch (...) {
    return {"(unknown)", Error(Errc::kHandlerThrew, "an exception that is not a std::exception")};
  }
}

// Its name is also the prefix of the stage's exception handler setting.
DropReason reason_of(ErrorStage stage) {
  switch (stage) {
    case ErrorStage::kDeserialization:
      return DropReason::kDeserialization;
    case ErrorStage::kProcessing:
      return DropReason::kProcessing;
    case ErrorStage::kProduction:
      break;
  }
  return DropReason::kProduction;
}

// It has nothing of the record, so that `weir dlq` and the console can group by it.
std::string set_aside_message(DropReason reason, const Plan* plan, std::string_view name) {
  if (plan != nullptr) {
    const auto node = std::ranges::find(plan->nodes, name, &PlanNode::name);
    name = node != plan->nodes.end() && !node->stores.empty() ? node->stores.front() : name;
  }
  switch (reason) {
    case DropReason::kLate:
      return fmt::format(
          "the record came after the grace period or retention of '{}'; raise that, and reset the "
          "application to process its input again",
          name);
    case DropReason::kFailedRow:
      return fmt::format(
          "join '{}' has looked up a row whose latest change could not be read; correct the row, "
          "and redrive the record",
          name);
    default:
      return fmt::format(
          "the record has no key at '{}'; give it one, or filter such records before that operator",
          name);
  }
}

}  // namespace

std::string_view drop_reason_name(DropReason reason) {
  static constexpr std::array<std::string_view, kDropReasons> kNames{
      "null_key",   "null_value",      "invalid_timestamp", "future_timestamp", "late",
      "failed_row", "deserialization", "processing",        "production"};
  return kNames.at(static_cast<std::size_t>(reason));
}

Error current_function_error() {
  return {Errc::kHandlerThrew, describe_exception().error.message()};
}

void throw_returned(Error error) {
  // NOLINTNEXTLINE(hicpp-exception-baseclass): must pass a processor's catch (std::exception&)
  throw ReturnedError{std::move(error)};
}

void rethrow_in_context(const std::string& context) {
  try {
    throw;
  } catch (const ReturnedError& returned) {
    throw_returned(Error(returned.error).with_context(context));
  } catch (const std::overflow_error& overflow) {
    throw_returned(Error(Errc::kInvalidRecord, overflow.what()).with_context(context));
  }
}

void throw_write_error(Error error, TaskContext& task) {
  if (is_serde_outage(error.code())) {
    task.fail(Error(error).with_context("serialize a result"), FailureKind::kInfrastructure);
  } else if (error.code() == Errc::kInvalidConfig) {
    task.fail(Error(error).with_context("serialize a result"));
  }
  throw_returned(std::move(error));
}

bool refuse_omitted_values(std::span<const RecordView> records, TaskContext& task,
                           std::size_t& progress) {
  const auto omitted = std::ranges::find_if(records, [](const RecordView& record) {
    return !record.value.is_null() && record.value.view().empty();
  });
  if (omitted == records.end()) {
    return false;
  }
  progress = 1;  // the task stops at the first record of the run
  task.fail(
      Error(Errc::kInvalidConfig,
            fmt::format("the record at offset {} has no value, because the program that wrote it "
                        "only counted; run that program with weir.repartition.omit.values=false "
                        "until it has processed these records, and then start this one",
                        omitted->offset.value())));
  return true;
}

void TaskContext::pause(Error outage) {
  outage_ = std::move(outage);
  stops_run_ = true;
}

void TaskContext::reject_unread(Error error, const Flow& flow, std::string_view name) {
  if (is_serde_outage(error.code())) {
    pause(std::move(error));
  } else if (error.code() == Errc::kInvalidConfig) {
    fail(std::move(error));
  } else {
    reject(ErrorStage::kDeserialization, std::move(error), flow, name);
  }
}

void TaskContext::fail(Error error, FailureKind kind) {
  if (!failed_) {
    failed_ = true;
    stops_run_ = true;
    kind_ = kind;
    status_ = std::move(error);
  }
}

void TaskContext::drop(DropReason reason, const Flow& flow, std::string_view name) {
  count_drop(reason, flow, name);
  set_aside(reason, flow, name);
}

void TaskContext::count_drop(DropReason reason, const Flow& flow, std::string_view name) {
  auto of_operator = std::ranges::find(operator_drops_, name, &OperatorDrops::name);
  if (of_operator == operator_drops_.end()) {
    of_operator = operator_drops_.insert(of_operator, {name});
  }
  ++of_operator->records.at(static_cast<std::size_t>(reason));
  dropped_.add(1);
  dropped_by_reason_.at(static_cast<std::size_t>(reason)).add(1);
  if (TaskTrace* const trace = trace_of(*this)) {
    trace->dropped(reason, flow, name);
  }
}

void TaskContext::set_aside(DropReason reason, const Flow& flow, std::string_view name) {
  // A tombstone holds nothing but a key that it may be meant to erase. The setting that skips an
  // invalid timestamp does so before the task has the record.
  const bool is_kept = dead_letters_ != nullptr && reason != DropReason::kNullValue &&
                       reason != DropReason::kInvalidTimestamp;
  if (is_kept) {
    dead_letters_->write({.exception = drop_reason_name(reason),
                          .message = set_aside_message(reason, place_.plan, name),
                          .reason = drop_reason_name(reason)},
                         flow);
  }
  report_loss(reason, flow, is_kept);
}

void TaskContext::report_loss(DropReason reason, const Flow& flow, bool is_kept) {
  if (place_.plan != nullptr && place_.plan->observer != nullptr) {
    place_.plan->observer->dropped(drop_reason_name(reason));
  }
  if (!std::exchange(has_warned_.at(static_cast<std::size_t>(reason)), true)) {
    WEIR_WARN(
        "record dropped reason={} topic={} partition={} offset={} (the first of its kind; {})",
        drop_reason_name(reason), renamed_topic(place_.plan, flow.record.topic),
        flow.record.partition.value(), flow.record.offset.value(),
        is_kept ? "all are set aside in topic " + dead_letters_->topic()
                : "later ones are only counted");
  }
}

bool TaskContext::pass_tombstone(std::string_view name, const void* key, Flow& flow) {
  bool is_used = false;
  for (const auto& [from, receiver] : tombstone_routes_) {
    is_used = (from == name && receiver->receive_tombstone(key, flow)) || is_used;
  }
  return is_used;
}

void TaskContext::divert(DropReason reason, const Error& cause, const Flow& flow,
                         std::string_view name) {
  write_dead_letter(ErrorResponse::kContinue, cause, flow, errc_name(cause.code()));
  count_drop(reason, flow, name);
  report_loss(reason, flow, dead_letters_ != nullptr);
}

bool TaskContext::writes_dead_letters_to(const SinkBuffer& buffer) const {
  return dead_letters_ != nullptr && dead_letters_->owns(buffer);
}

ErrorResponse TaskContext::response(ErrorStage stage) const {
  switch (stage) {
    case ErrorStage::kDeserialization:
      return policies_.deserialization;
    case ErrorStage::kProcessing:
      return policies_.processing;
    case ErrorStage::kProduction:
      break;
  }
  return policies_.production;
}

void TaskContext::reject(ErrorStage stage, Error error, const Flow& flow, std::string_view name) {
  write_dead_letter(response(stage), error, flow, errc_name(error.code()));
  follow_policy(stage, std::move(error), flow, name);
}

void TaskContext::function_threw(ErrorStage stage, std::string_view name, const Flow& flow) {
  if (failed_) {
    throw;  // it was reported where it arose
  }
  Thrown thrown = describe_exception();
  write_dead_letter(response(stage), thrown.error, flow, thrown.type);
  follow_policy(stage,
                std::move(thrown.error)
                    .with_context(fmt::format(
                        "operator '{}' {} (correct the function or the record and start again)",
                        name, thrown.verb)),
                flow, name);
  if (failed_) {
    throw;
  }
}

void TaskContext::follow_policy(ErrorStage stage, Error error, const Flow& flow,
                                std::string_view name) {
  if (failed_ && kind_ == FailureKind::kRecord) {
    status_ = std::move(error).with_context(
        fmt::format("{} (of this record)", status_.error().message()));
    return;
  }
  const DropReason reason = reason_of(stage);
  if (response(stage) == ErrorResponse::kFail) {
    fail(Error(error.code(),
               fmt::format("{}; to skip such records, set {}.exception.handler=continue",
                           error.message(), drop_reason_name(reason))));
    return;
  }
  if (dropped_counter(reason).value() == 0) {
    WEIR_WARN("record skipped stage={} error=\"{}\"", drop_reason_name(reason),
              plain_error_text(error));
  }
  count_drop(reason, flow, name);
  report_loss(reason, flow, dead_letters_ != nullptr);
}

void TaskContext::write_dead_letter(ErrorResponse then, const Error& error, const Flow& flow,
                                    std::string_view exception) {
  if (dead_letters_ != nullptr) {
    dead_letters_->write({.exception = exception,
                          .message = error.message(),
                          .stops_task = then == ErrorResponse::kFail},
                         flow);
  }
}

}  // namespace weir::internal
