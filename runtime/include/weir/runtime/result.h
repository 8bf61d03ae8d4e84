#pragma once

#include <weir/runtime/assert.h>

#include <memory>
#include <new>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

// Errors are values (docs/adr/0001). One way in every folder: Result<T> or Status, both
// [[nodiscard]]; a code that some caller reacts to, and a message that names the object, the cause
// and the next step.

namespace weir {

// A code exists only if some caller treats it differently. Where Kafka has a name for the
// condition, errc_name() gives Kafka's (org.apache.kafka.common.protocol.Errors).
enum class Errc {
  kInvalidArgument,       // INVALID_REQUEST: the caller's mistake; repeating it does not help.
  kInvalidConfig,         // INVALID_CONFIG: unknown key, bad value, contradiction.
  kInvalidTopic,          // INVALID_TOPIC_EXCEPTION: the name is not legal.
  kUnknownTopic,          // UNKNOWN_TOPIC_OR_PARTITION.
  kTopicExists,           // TOPIC_ALREADY_EXISTS.
  kOffsetOutOfRange,      // OFFSET_OUT_OF_RANGE: outside [log start, log end].
  kRecordTooLarge,        // MESSAGE_TOO_LARGE: over max.message.bytes.
  kInvalidTimestamp,      // INVALID_TIMESTAMP.
  kInvalidRecord,         // INVALID_RECORD: a well-framed batch that would hurt readers.
  kCorrupt,               // CORRUPT_MESSAGE: bytes on disk or in a batch are damaged.
  kUnsupported,           // UNSUPPORTED_VERSION: a format or feature that we do not read.
  kNotFound,              // A file, store or key that must exist does not.
  kExists,                // A file that must not exist does.
  kLocked,                // Another process holds the data directory, another member the group.
  kReadOnly,              // A write through a handle opened for reading.
  kNoSpace,               // KAFKA_STORAGE_ERROR: the disk is full; retriable.
  kExhausted,             // The process has no file descriptor left; nothing was done; retriable.
  kIo,                    // KAFKA_STORAGE_ERROR: the state of the bytes is unknown.
  kTimedOut,              // REQUEST_TIMED_OUT: the outcome is unknown or the deadline passed.
  kFenced,                // PRODUCER_FENCED, ILLEGAL_GENERATION: another owner took over.
  kOutOfOrderSequence,    // OUT_OF_ORDER_SEQUENCE_NUMBER: a producer's batch does not follow.
  kInvalidProducerEpoch,  // INVALID_PRODUCER_EPOCH: a later epoch of the producer has written.
  kInvalidTxnState,       // INVALID_TXN_STATE: the transaction is not open, or another one is.
  kClosed,                // The object was closed or is stopping.
  kHandlerThrew,          // A user's function threw.
  kInternal,              // UNKNOWN_SERVER_ERROR: nobody reacts to it; the message says what broke.

  kConcurrentTransactions,  // CONCURRENT_TRANSACTIONS: the one before is being ended; retriable.
  kUnstableOffset,          // UNSTABLE_OFFSET_COMMIT: an open one may change it; retriable.
  kUnavailable,             // BROKER_NOT_AVAILABLE: no broker, leader or coordinator; retriable.
  kUnauthorized,            // Authentication failed, or a permission is missing.
};

// The upper-case name, Kafka's where Kafka has one. Never empty.
std::string_view errc_name(Errc code) noexcept;

// Whether something ran out before anything was written or synced: no byte is in doubt.
constexpr bool is_shortage(Errc code) noexcept {
  return code == Errc::kNoSpace || code == Errc::kExhausted;
}

// Whether the same call can succeed later without the caller changing anything (no space,
// time-out, a transaction that is being ended, a broker outage).
bool is_retriable(Errc code) noexcept;

// What went wrong. Nothing that makes, moves or ends one is inline: there is a way out for an error
// behind nearly every call, and each would carry that code (docs/adr/0008).
class [[nodiscard]] Error {
 public:
  Error(Errc code, std::string message) noexcept;
  Error(Errc code, const char* message);
  Error(const Error& other);
  Error(Error&& other) noexcept;
  Error& operator=(const Error& other);
  Error& operator=(Error&& other) noexcept;
  ~Error();

  Errc code() const noexcept { return code_; }
  const std::string& message() const noexcept { return message_; }

  // Puts "context: " in front of the message. Once per folder boundary.
  Error with_context(std::string_view context) &&;

  // "OFFSET_OUT_OF_RANGE: offset 5 of orders-0 is ...", for people.
  std::string to_string() const;

 private:
  Errc code_;
  std::string message_;
};

namespace internal {
[[gnu::cold, gnu::returns_nonnull]] Error* new_error(const Error& error);
[[gnu::cold, gnu::returns_nonnull]] Error* new_error(Error&& error);
[[gnu::cold]] void delete_error(Error* error) noexcept;
// Prints the error that stands where a value was asked for, and aborts.
[[noreturn]] void value_missing(const Error& error) noexcept;
}  // namespace internal

// Success or an Error. Success is a null pointer: free to make and to test.
class [[nodiscard]] Status {
 public:
  Status() noexcept = default;
  // NOLINTBEGIN(google-explicit-constructor)
  Status(const Error& error) : error_(internal::new_error(error)) {}
  Status(Error&& error) : error_(internal::new_error(std::move(error))) {}
  // NOLINTEND(google-explicit-constructor)
  Status(const Status& other) : error_(other.ok() ? nullptr : internal::new_error(*other.error_)) {}
  Status(Status&& other) noexcept : error_(other.error_) { other.error_ = nullptr; }
  Status& operator=(Status other) noexcept {
    std::swap(error_, other.error_);
    return *this;
  }
  ~Status() {
    if (error_ != nullptr) {
      internal::delete_error(error_);
    }
  }

  bool ok() const noexcept { return error_ == nullptr; }
  // Requires: !ok().
  const Error& error() const& {
    WEIR_ASSERT(error_ != nullptr);
    return *error_;
  }
  Error error() && {
    WEIR_ASSERT(error_ != nullptr);
    return std::move(*error_);
  }
  // Says in the code that this failure may be ignored, and why.
  void ignore(std::string_view /*reason*/) const noexcept {}

 private:
  Error* error_ = nullptr;  // owned
};

// A value or an Error; never empty. One that was moved from is still the same of the two: an
// error is copied.
template <class T>
class [[nodiscard]] Result {
 public:
  using value_type = T;

  // NOLINTBEGIN(google-explicit-constructor)
  Result(T value) : value_(std::move(value)) {}
  Result(const Error& error) : status_(error) {}
  Result(Error&& error) : status_(std::move(error)) {}
  // NOLINTEND(google-explicit-constructor)
  Result(const Result& other)
    requires std::is_copy_constructible_v<T>
      : status_(other.status_) {
    if (ok()) {
      ::new (place()) T(other.value_);
    }
  }
  // NOLINTNEXTLINE(performance-noexcept-move-constructor): as T
  Result(Result&& other) noexcept(std::is_nothrow_move_constructible_v<T>)
      : status_(other.status()) {
    if (ok()) {
      ::new (place()) T(std::move(other.value_));
    }
  }
  Result& operator=(Result other) {
    if (ok() && other.ok()) {
      value_ = std::move(other.value_);
    } else if (other.ok()) {
      ::new (place()) T(std::move(other.value_));
      status_ = Status();
    } else {
      Status failure = std::move(other).error();
      end_value();
      status_ = std::move(failure);
    }
    return *this;
  }
  ~Result() { end_value(); }

  bool ok() const noexcept { return status_.ok(); }

  // Requires: ok(). Else the process aborts with the error's message.
  T& value() & {
    require_value();
    return value_;
  }
  const T& value() const& {
    require_value();
    return value_;
  }
  // A temporary returns its value, not a reference into itself, so that `for (auto& x : *f())` and
  // `const auto& x = f().value()` are safe.
  T value() && {
    require_value();
    return std::move(value_);
  }
  T& operator*() & { return value(); }
  const T& operator*() const& { return value(); }
  T operator*() && { return std::move(*this).value(); }
  // The pointer is valid only while this Result lives: do not loop over `f()->items`.
  T* operator->() { return &value(); }
  const T* operator->() const { return &value(); }

  // Requires: !ok().
  const Error& error() const& { return status_.error(); }
  Error error() && { return std::move(status_).error(); }
  Status status() const { return status_; }

 private:
  void* place() noexcept { return std::addressof(value_); }
  void end_value() noexcept {
    if (ok()) {
      value_.~T();
    }
  }
  void require_value() const noexcept {
    if (!ok()) [[unlikely]] {
      internal::value_missing(status_.error());
    }
  }

  // No std::variant: it costs the compiler dozens of functions for each T (docs/adr/0008).
  Status status_;
  union {
    // NOLINTNEXTLINE(readability-identifier-naming): it is private
    std::remove_const_t<T> value_;  // lives while status_ is ok
  };
};

}  // namespace weir

#define WEIR_CONCAT_INNER(a, b) a##b
#define WEIR_CONCAT(a, b) WEIR_CONCAT_INNER(a, b)

// Returns the error of a Status or Result from the enclosing function.
#define WEIR_TRY(expression)                                               \
  do {                                                                     \
    if (auto weir_status = (expression); !weir_status.ok()) [[unlikely]] { \
      return weir_status.error();                                          \
    }                                                                      \
  } while (false)

// WEIR_TRY_ASSIGN(Segment segment, Segment::open(...));
#define WEIR_TRY_ASSIGN(declaration, expression) \
  WEIR_TRY_ASSIGN_INNER(WEIR_CONCAT(weir_result_, __LINE__), declaration, expression)
#define WEIR_TRY_ASSIGN_INNER(result, declaration, expression) \
  auto result = (expression);                                  \
  if (!result.ok()) [[unlikely]] {                             \
    return result.error();                                     \
  }                                                            \
  declaration = std::move(result.value())
