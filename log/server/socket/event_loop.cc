#include "log/server/socket/event_loop.h"

#include <weir/runtime/internal/host_process.h>
#include <weir/runtime/logger.h>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/basic_stream_descriptor.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <fmt/format.h>

#include <csignal>
#include <exception>
#include <thread>
#include <utility>

// The server's only file that includes Boost.Asio. Waiting for readiness, instead of starting a
// read, lets an idle connection do without a buffer, and one stream type serves TCP, Unix sockets
// and TLS.

namespace weir::log {
namespace {

using AsioContext = boost::asio::io_context;
using AsioDescriptor = boost::asio::posix::basic_stream_descriptor<AsioContext::executor_type>;

void run_in_turn(Mutex* turn, const EventLoop::Task& task) {
  if (turn == nullptr) {
    task();
    return;
  }
  const MutexLock lock(*turn);
  task();
}

class AsioSocket final : public WatchedSocket {
 public:
  AsioSocket(AsioDescriptor socket, Mutex* turn) : socket_(std::move(socket)), turn_(turn) {}

  int descriptor() override { return socket_.native_handle(); }
  void when(Readiness readiness, std::function<void()> task) override {
    socket_.async_wait(
        readiness == Readiness::kReadable ? AsioDescriptor::wait_read : AsioDescriptor::wait_write,
        [turn = turn_, ready = std::move(task)](const boost::system::error_code& failed) {
          if (failed != boost::asio::error::operation_aborted) {
            run_in_turn(turn, ready);
          }
        });
  }

 private:
  AsioDescriptor socket_;
  Mutex* const turn_;
};

class AsioLoop final : public EventLoop {
 public:
  explicit AsioLoop(Mutex* turn) : turn_(turn), work_(io_.get_executor()) {
    // Creates the reactor now, so that a lack of descriptors is an error of start().
    const AsioDescriptor first(io_.get_executor());
    thread_ = std::thread([this] { run(); });
  }
  ~AsioLoop() override {
    if (thread_.joinable()) {
      io_.stop();
      thread_.join();
    }
  }

  void stop(Task last) override {
    post([this, &last] {
      io_.stop();
      last();
    });
    thread_.join();
  }

  void post(Task task) override {
    boost::asio::post(io_, [this, due = std::move(task)] { run_in_turn(turn_, due); });
  }

  void post_after(Duration delay, Task task) override {
    auto timer = std::make_unique<boost::asio::steady_timer>(io_, delay);
    boost::asio::steady_timer& alarm = *timer;
    alarm.async_wait([this, owner = std::move(timer), due = std::move(task)](
                         const boost::system::error_code&) { run_in_turn(turn_, due); });
  }

  Result<std::unique_ptr<WatchedSocket>> watch(Descriptor socket) override {
    AsioDescriptor watched(io_.get_executor());
    boost::system::error_code failed;
    if (watched.assign(socket.get(), failed)) {
      return Error(Errc::kIo, fmt::format("cannot watch a socket: {}", failed.message()));
    }
    weir::internal::withhold_from_children(socket.release());
    return std::unique_ptr<WatchedSocket>(std::make_unique<AsioSocket>(std::move(watched), turn_));
  }

 private:
  void run() {
    sigset_t blocked{};
    sigemptyset(&blocked);
    sigaddset(&blocked, SIGPIPE);
    pthread_sigmask(SIG_BLOCK, &blocked, nullptr);
    while (!io_.stopped()) {
      try {
        io_.run();
      } catch (const std::exception& thrown) {
        WEIR_ERROR("a task of the server failed what=\"{}\"", thrown.what());
      }
    }
  }

  Mutex* const turn_;
  AsioContext io_{1};
  boost::asio::executor_work_guard<AsioContext::executor_type> work_;
  std::thread thread_;
};

}  // namespace

Result<std::unique_ptr<EventLoop>> EventLoop::start(Mutex* turn) {
  weir::internal::keep_standard_descriptors();
  try {
    return std::unique_ptr<EventLoop>(std::make_unique<AsioLoop>(turn));
  } catch (const std::exception& thrown) {
    return Error(Errc::kIo, fmt::format("cannot start the server: {}; raise the limits on open "
                                        "files and threads",
                                        thrown.what()));
  }
}

}  // namespace weir::log
