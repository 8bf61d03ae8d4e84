#pragma once

#include <weir/operators/outcome.h>

#include <concepts>
#include <coroutine>
#include <exception>
#include <optional>
#include <utility>

/// @file
/// The coroutine types of asynchronous session handlers.

namespace weir {

namespace internal {

template <class T>
struct CoroutineValue {
  void return_value(T returned) { value.emplace(std::move(returned)); }
  void return_value(const std::same_as<Error> auto& error)
    requires std::same_as<T, Outcome>
  {
    value.emplace(to_outcome(error));
  }
  T take() { return std::move(value).value(); }

  std::optional<T> value;
};

template <>
struct CoroutineValue<void> {
  void return_void() const {}
  void take() const {}
};

struct ResumeCaller : std::suspend_always {
  template <class Promise>
  std::coroutine_handle<> await_suspend(std::coroutine_handle<Promise> finished) const noexcept {
    return finished.promise().caller;
  }
};

}  // namespace internal

/// A coroutine that a session handler, or another such coroutine, can await once. It starts when it
/// is awaited, and `co_await` returns its value or rethrows its exception.
///
/// Threading: It runs on the handler's thread.
template <class T = void>
class SessionCoroutine {
 public:
  /// @cond INTERNAL
  // NOLINTNEXTLINE(readability-identifier-naming): the language's name
  struct promise_type : internal::CoroutineValue<T> {
    promise_type() = default;  // an aggregate would be initialized from the coroutine's arguments
    SessionCoroutine get_return_object() {
      return SessionCoroutine(std::coroutine_handle<promise_type>::from_promise(*this));
    }
    std::suspend_always initial_suspend() const noexcept { return {}; }
    internal::ResumeCaller final_suspend() const noexcept { return {}; }
    void unhandled_exception() noexcept { exception = std::current_exception(); }

    std::coroutine_handle<> caller = std::noop_coroutine();
    std::exception_ptr exception;
  };
  /// @endcond

  /// Takes over the coroutine of `other`.
  SessionCoroutine(SessionCoroutine&& other) noexcept
      : handle_(std::exchange(other.handle_, nullptr)) {}
  /// Exchanges the coroutine with that of `other`.
  SessionCoroutine& operator=(SessionCoroutine&& other) noexcept {
    std::swap(handle_, other.handle_);
    return *this;
  }
  ~SessionCoroutine() {
    if (handle_) {
      handle_.destroy();
    }
  }

  /// @cond INTERNAL
  // Runs the coroutine up to its first wait.
  void start() {
    WEIR_ASSERT(handle_ && !handle_.done());
    handle_.resume();
  }
  bool is_done() const { return handle_.done(); }

  // Starting it here keeps the stack flat in a loop over coroutines that never wait.
  bool await_ready() {
    start();
    return is_done();
  }
  void await_suspend(std::coroutine_handle<> caller) { handle_.promise().caller = caller; }
  T await_resume() {
    if (handle_.promise().exception) {
      std::rethrow_exception(handle_.promise().exception);
    }
    return handle_.promise().take();
  }
  /// @endcond

 private:
  explicit SessionCoroutine(std::coroutine_handle<promise_type> handle) : handle_(handle) {}

  std::coroutine_handle<promise_type> handle_;
};

/// The return type of an asynchronous handler. `co_return error` is short for
/// `co_return to_outcome(error)`.
///
/// The handler's exceptions are passed to `SessionProcessorOptions::classify`, and its parameters
/// are valid until it has ended.
using SessionTask = SessionCoroutine<Outcome>;

}  // namespace weir
