#include <weir/runtime/internal/error_text.h>
#include <weir/runtime/result.h>

#include <fmt/core.h>

#include <array>
#include <cstdio>
#include <cstdlib>
#include <stacktrace>
#include <utility>

namespace weir {

namespace internal {
namespace {

// kIo precedes kNoSpace, because errc_name() does not tell them apart.
constexpr auto kPlainErrcNames = std::to_array<std::pair<Errc, std::string_view>>({
    {Errc::kIo, "IO_ERROR"},
    {Errc::kNoSpace, "NO_SPACE"},
    {Errc::kInvalidArgument, "INVALID_ARGUMENT"},
    {Errc::kRecordTooLarge, "TOO_LARGE"},
    {Errc::kCorrupt, "CORRUPT_DATA"},
    {Errc::kUnsupported, "UNSUPPORTED"},
    {Errc::kTimedOut, "TIMED_OUT"},
    {Errc::kFenced, "FENCED"},
    {Errc::kUnavailable, "UNAVAILABLE"},
    {Errc::kInternal, "INTERNAL_ERROR"},
});

}  // namespace

std::string_view plain_errc_name(Errc code) {
  for (const auto& [known, name] : kPlainErrcNames) {
    if (known == code) {
      return name;
    }
  }
  return errc_name(code);
}

std::string plain_error_text(const Error& error) {
  return std::string(plain_errc_name(error.code()))
      .append(error.message().empty() ? "" : ": ")
      .append(error.message());
}

std::string plain_error_text(std::string_view text) {
  const std::string_view given = text.substr(0, text.find(": "));
  for (const auto& [code, name] : kPlainErrcNames) {
    if (errc_name(code) == given) {
      return std::string(name).append(text.substr(given.size()));
    }
  }
  return std::string(text);
}

void assertion_failed(const char* condition, const char* file, int line) noexcept {
  fmt::print(stderr, "assertion failed: {} at {}:{}\n", condition, file, line);
  std::fflush(stderr);
  std::fputs(std::to_string(std::stacktrace::current(1)).c_str(), stderr);
  std::abort();
}

Error* new_error(const Error& error) {
  return new Error(error);
}

Error* new_error(Error&& error) {
  return new Error(std::move(error));
}

// The static analyzer destroys the by-value parameter of Status::operator= twice.
#ifndef __clang_analyzer__
void delete_error(Error* error) noexcept {
  delete error;
}
#endif

void value_missing(const Error& error) noexcept {
  fmt::print(stderr, "value() of a Result that is an error: {}\n", plain_error_text(error));
  std::fflush(stderr);
  std::abort();
}

}  // namespace internal

std::string_view errc_name(Errc code) noexcept {
  switch (code) {
    case Errc::kInvalidArgument:
      return "INVALID_REQUEST";
    case Errc::kInvalidConfig:
      return "INVALID_CONFIG";
    case Errc::kInvalidTopic:
      return "INVALID_TOPIC_EXCEPTION";
    case Errc::kUnknownTopic:
      return "UNKNOWN_TOPIC_OR_PARTITION";
    case Errc::kTopicExists:
      return "TOPIC_ALREADY_EXISTS";
    case Errc::kOffsetOutOfRange:
      return "OFFSET_OUT_OF_RANGE";
    case Errc::kRecordTooLarge:
      return "MESSAGE_TOO_LARGE";
    case Errc::kInvalidTimestamp:
      return "INVALID_TIMESTAMP";
    case Errc::kInvalidRecord:
      return "INVALID_RECORD";
    case Errc::kCorrupt:
      return "CORRUPT_MESSAGE";
    case Errc::kUnsupported:
      return "UNSUPPORTED_VERSION";
    case Errc::kNotFound:
      return "NOT_FOUND";
    case Errc::kExists:
      return "ALREADY_EXISTS";
    case Errc::kLocked:
      return "LOCKED";
    case Errc::kReadOnly:
      return "READ_ONLY";
    case Errc::kExhausted:
      return "EXHAUSTED";
    case Errc::kNoSpace:
    case Errc::kIo:
      return "KAFKA_STORAGE_ERROR";
    case Errc::kTimedOut:
      return "REQUEST_TIMED_OUT";
    case Errc::kFenced:
      return "PRODUCER_FENCED";
    case Errc::kOutOfOrderSequence:
      return "OUT_OF_ORDER_SEQUENCE_NUMBER";
    case Errc::kInvalidProducerEpoch:
      return "INVALID_PRODUCER_EPOCH";
    case Errc::kInvalidTxnState:
      return "INVALID_TXN_STATE";
    case Errc::kConcurrentTransactions:
      return "CONCURRENT_TRANSACTIONS";
    case Errc::kUnstableOffset:
      return "UNSTABLE_OFFSET_COMMIT";
    case Errc::kUnavailable:
      return "BROKER_NOT_AVAILABLE";
    case Errc::kUnauthorized:
      return "UNAUTHORIZED";
    case Errc::kClosed:
      return "CLOSED";
    case Errc::kHandlerThrew:
      return "HANDLER_THREW";
    case Errc::kInternal:
      break;
  }
  return "UNKNOWN_SERVER_ERROR";
}

bool is_retriable(Errc code) noexcept {
  return is_shortage(code) || code == Errc::kTimedOut || code == Errc::kConcurrentTransactions ||
         code == Errc::kUnstableOffset || code == Errc::kUnavailable;
}

Error::Error(Errc code, std::string message) noexcept : code_(code), message_(std::move(message)) {}
Error::Error(Errc code, const char* message)
    : code_(code), message_(message == nullptr ? "" : message) {}
Error::Error(const Error& other) = default;
Error::Error(Error&& other) noexcept = default;
Error& Error::operator=(const Error& other) = default;
Error& Error::operator=(Error&& other) noexcept = default;
Error::~Error() = default;

Error Error::with_context(std::string_view context) && {
  std::string message;
  message.reserve(context.size() + 2 + message_.size());
  message.append(context).append(": ").append(message_);
  return {code_, std::move(message)};
}

std::string Error::to_string() const {
  std::string text(errc_name(code_));
  if (!message_.empty()) {
    text.append(": ").append(message_);
  }
  return text;
}

}  // namespace weir
