#pragma once

#include "log/format/metadata/endpoint.h"
#include "log/server/socket/event_loop.h"
#include "log/server/socket/socket_address.h"

#include <weir/runtime/executor.h>

#include <functional>
#include <memory>

namespace weir::log {

// One attempt to open a TCP connection without blocking the loop. Destroying it cancels it.
// Threading: confined to the loop's thread.
class Dialer : public std::enable_shared_from_this<Dialer> {
 public:
  using Done = std::function<void(Result<std::unique_ptr<WatchedSocket>>)>;

  Dialer(EventLoop& loop, Done done) : loop_(loop), done_(std::move(done)) {}

  // `done` runs in a later task of the loop. A host name is resolved on `resolver`. `timeout`
  // begins after that, so that slow lookups do not pile up. Errors: kUnavailable.
  void start(const Endpoint& target, Executor& resolver, Duration timeout);
  // False during the lookup.
  bool is_connecting() const { return socket_ != nullptr; }

 private:
  void connect(const Result<SocketAddress>& address, Duration timeout);
  void on_writable();
  void fail(int error_number);

  EventLoop& loop_;
  const Done done_;
  std::unique_ptr<WatchedSocket> socket_;
};

}  // namespace weir::log
