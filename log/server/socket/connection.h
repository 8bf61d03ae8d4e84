#pragma once

#include "log/server/socket/frame_buffer.h"
#include "log/server/socket/network_threads.h"
#include "log/server/socket/request_services.h"
#include "log/server/socket/response_queue.h"
#include "log/server/socket/socket_stream.h"

#include <memory>
#include <optional>
#include <string>

namespace weir::log {

class RequestCharge;

// A socket that a listener has accepted.
struct AcceptedClient {
  Descriptor socket;
  ClientInfo info;
  std::string peer;                 // for log messages
  const TlsContext* tls = nullptr;  // null: no TLS
  bool uses_sasl = false;
};

// One client: authenticates it, passes its requests to the broker and sends the responses in order.
// Threading: any task of the NetworkThreads may call it. Only those of its own loop use the stream and
// change the buffers. Callbacks from other threads hold it weakly.
// Bounds: only Produce requests are pipelined, because the size of any other response is unknown
// until it exists. A paused connection reads at most one more request, and only its size if the
// request is large or memory is short. A large request stays in the socket until the owner admits it.
class Connection : public std::enable_shared_from_this<Connection> {
 public:
  struct Size {
    std::size_t buffered_bytes = 0;   // of unanswered requests and unsent responses
    std::size_t allocated_bytes = 0;  // of the buffers that hold them
  };
  class Owner {
   public:
    virtual ~Owner() = default;
    // The connection's size() changed. The owner may close any connection in response.
    virtual void on_resized(Size before, Size after) = 0;
    // `reason` is empty for an ordinary end.
    virtual void on_closed(Connection& connection, std::string_view reason) = 0;
    virtual bool is_short_of_memory() const = 0;
    // Whether the connection may read a large request now. If not, the owner calls admit() later.
    virtual bool ask_for_room(Connection& connection) = 0;
  };
  struct Context {
    NetworkThreads& threads;
    const Clock& clock;
    const ConnectionLimits& limits;
    RequestServices& services;
    Owner& owner;
  };

  // `context` outlives the connection.
  explicit Connection(const Context& context) : context_(context), loop_(context.threads.next()) {}

  // The callers of these four keep the connection alive until they return.
  void start(AcceptedClient client);
  void close(std::string_view reason);
  void close_if_expired(MonotonicTime now);
  // Starts no more requests, and closes when those in progress are answered.
  void finish();
  // Reserves the size of the request that has waited for room, and reads it soon.
  void admit();
  // See BrokerConnection::keep_members().
  void keep_members();

  const std::string& peer() const { return peer_; }
  bool is_attached() const { return client_.is_attached; }
  Size size() const { return size_; }
  // Of the request that waits for room or has a reservation.
  RequestKind request_kind() const;
  bool awaits_room() const { return awaits_room_; }
  // Whether the request that is being read, or waits for its turn, has a reservation.
  bool has_reservation() const { return reservation_ != nullptr; }
  // Since when the client has not continued a request or read a response; nullopt if it need not.
  // A request that has had its reservation for the stall timeout counts as not continued.
  std::optional<MonotonicTime> awaits_client_since() const;

 private:
  Status open_stream(Descriptor socket, const TlsContext* tls);
  void connect_to_broker();
  void ask_to_reconnect();
  void advance();
  void advance_later();
  // Runs `call(stream)` in parallel with other connections. Errors: kClosed if one has closed this.
  template <class Call>
  auto use_stream(const Call& call);
  Status transfer();
  Status send();
  Status receive();
  bool may_dispatch() const;
  // Whether the next request has no buffer yet, and an earlier one will resume the connection.
  bool may_defer_body() const;
  // Whether the next request is large and has no reservation yet.
  bool needs_room() const;
  // Returns whether the next request may be read on. If not, something will resume the connection.
  bool may_read();
  void reserve();
  // Counts a request until it is answered or dropped.
  Result<std::shared_ptr<RequestCharge>> charge_for(std::int16_t api_key, std::size_t bytes);
  // Whether a quota delays the next request. If so, the connection resumes by itself.
  bool awaits_quota();
  Status dispatch(const SharedSlice& frame);
  void dispatch_to_sasl(ResponseQueue::Ticket ticket, const SharedSlice& frame);
  void on_sasl_outcome(ResponseQueue::Ticket ticket, SaslSession::Outcome outcome);
  void on_reply(ResponseQueue::Ticket ticket, Reply reply);

  const Context& context_;
  EventLoop& loop_;
  ClientInfo client_;
  std::string peer_;
  std::shared_ptr<SocketStream> stream_;      // null once closed; shared with use_stream()
  std::shared_ptr<SaslSession> sasl_;         // set during an authentication
  std::shared_ptr<BrokerConnection> broker_;  // set once authenticated
  std::optional<ClientThrottle> throttle_;    // the same, unless the client is attached
  std::optional<SaslIdentity> identity_;      // set if the authentication expires
  MonotonicTime session_end_{};
  FrameBuffer request_;
  std::shared_ptr<RequestCharge> reservation_;  // of request_; passes to the broker's callback
  MonotonicTime size_received_at_{};
  MonotonicTime body_started_at_{};  // when request_ got its buffer
  ResponseQueue responses_;
  // The unanswered request, other than Produce, that later ones wait for.
  std::optional<ResponseQueue::Ticket> barrier_;
  Size size_;  // as last reported to the owner
  MonotonicTime started_{};
  MonotonicTime last_received_{};
  MonotonicTime last_sent_{};  // or when the output became non-empty
  // Set once the output has ended. Until the client closes, its requests are read and dropped.
  std::optional<MonotonicTime> lingers_since_;
  bool awaits_room_ = false;
  bool must_linger_ = false;
  bool has_shaken_hands_ = false;
  bool has_input_ended_ = false;
  bool is_finishing_ = false;
  bool is_in_call_ = false;  // of use_stream(), beside other connections
  bool is_scheduled_ = false;
  bool has_quota_timer_ = false;
};

}  // namespace weir::log
