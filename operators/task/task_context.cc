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

}  // namespace

std::string_view drop_reason_name(DropReason reason) {
  static constexpr std::array<std::string_view, kDropReasons> kNames{
      "null_key", "null_value",      "invalid_timestamp", "future_timestamp",
      "late",     "deserialization", "processing",        "production"};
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
  auto of_operator = std::ranges::find(operator_drops_, name, &OperatorDrops::name);
  if (of_operator == operator_drops_.end()) {
    of_operator = operator_drops_.insert(of_operator, {name});
  }
  ++of_operator->records.at(static_cast<std::size_t>(reason));
  dropped_.add(1);
  if (place_.plan != nullptr && place_.plan->observer != nullptr) {
    place_.plan->observer->dropped(drop_reason_name(reason));
  }
  if (TaskTrace* const trace = trace_of(*this)) {
    trace->dropped(reason, flow, name);
  }
  Counter& of_reason = dropped_by_reason_.at(static_cast<std::size_t>(reason));
  of_reason.add(1);
  if (of_reason.value() == 1) {
    WEIR_WARN(
        "record dropped reason={} topic={} partition={} offset={} (the first of its kind; "
        "later ones are only counted)",
        drop_reason_name(reason), renamed_topic(place_.plan, flow.record.topic),
        flow.record.partition.value(), flow.record.offset.value());
  }
}

void TaskContext::divert(DropReason reason, const Error& cause, const Flow& flow,
                         std::string_view name) {
  write_dead_letter(ErrorResponse::kContinue, cause, flow, errc_name(cause.code()));
  drop(reason, flow, name);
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
  drop(reason, flow, name);
}

void TaskContext::write_dead_letter(ErrorResponse then, const Error& error, const Flow& flow,
                                    std::string_view exception) {
  if (dead_letters_ == nullptr) {
    return;
  }
  const bool has_record = flow.source != nullptr;
  Headers headers(has_record ? flow.source->headers : HeadersView());
  headers.add("__streams.errors.exception", exception);
  headers.add("__streams.errors.message", ByteView(error.message()));
  headers.add("__streams.errors.stacktrace",
              ByteView(fmt::format("{}: {}", exception, error.message())));
  headers.add("__streams.errors.topic",
              flow.record.topic.empty()
                  ? NullableBytes()
                  : NullableBytes(renamed_topic(place_.plan, flow.record.topic)));
  headers.add("__streams.errors.partition",
              ByteView(std::to_string(flow.record.partition.value())));
  headers.add("__streams.errors.offset", ByteView(std::to_string(flow.record.offset.value())));
  const bool is_fatal = then == ErrorResponse::kFail;
  if (!place_.group.empty()) {
    headers.add(kTaskLetterGroup, place_.group);
    if (is_fatal) {
      headers.add(kTaskLetterStopped, ByteView("true"));
    }
  }

  SinkBuffer& letters = is_fatal ? *fatal_letters_ : *dead_letters_;
  std::string& out = letters.bytes();
  SinkMark mark{.begin = out.size()};
  if (has_record) {
    out.append(flow.source->key.view_or_empty());
    mark.key_end = out.size();
    out.append(flow.source->value.view_or_empty());
    mark.key_is_null = flow.source->key.is_null();
    mark.value_is_null = flow.source->value.is_null();
  } else {
    mark.key_end = out.size();
    mark.key_is_null = true;
    mark.value_is_null = true;
  }
  letters.add(mark, has_record ? flow.source->timestamp : flow.record.timestamp, headers.view(),
              flow);
  if (is_fatal) {
    letters.flush();  // nothing else will: the task stops here
  }
}

}  // namespace weir::internal
