#include "log/server/socket/connection.h"

#include <weir/runtime/memory_budget.h>

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

constexpr std::int16_t kProduceApiKey = 0;
constexpr std::int16_t kSaslHandshakeApiKey = 17;
// A longer delay is waited for in steps, so that the timers of closed connections end soon.
constexpr Duration kQuotaTimerMax = std::chrono::seconds(1);
// How long a client that was asked to reconnect may take to close its connection.
constexpr Duration kLingerMax = std::chrono::seconds(5);
// At this many unanswered requests, the connection is paused.
constexpr std::size_t kPipelinedRequestsMax = 256;
// After this many reads or writes, the other connections get a turn.
constexpr int kTransfersPerTurn = 64;
// A request of up to this size never waits for room, so that heartbeats always pass.
// While memory is short, a connection has only one.
constexpr std::size_t kSmallRequestBytes = 4096;

}  // namespace

// Counts a request in `total` until it is answered or dropped.
class RequestCharge {
 public:
  RequestCharge(std::atomic<std::size_t>& total, std::size_t bytes) : total_(total), bytes_(bytes) {
    total_ += bytes_;
  }
  RequestCharge(const RequestCharge&) = delete;
  RequestCharge& operator=(const RequestCharge&) = delete;
  ~RequestCharge() { release(); }

  void release() { total_ -= std::exchange(bytes_, 0); }

 private:
  std::atomic<std::size_t>& total_;
  std::size_t bytes_;
};

void Connection::start(AcceptedClient client) {
  client_ = std::move(client.info);
  peer_ = std::move(client.peer);
  started_ = last_received_ = last_sent_ = context_.clock.monotonic();
  if (client.uses_sasl) {
    sasl_ = context_.services.new_sasl_session();
  }
  if (const Status opened = open_stream(std::move(client.socket), client.tls); !opened.ok()) {
    close(opened.error().message());
  }
  advance_later();
}

Status Connection::open_stream(Descriptor socket, const TlsContext* tls) {
  WEIR_TRY_ASSIGN(std::unique_ptr<WatchedSocket> watched, loop_.watch(std::move(socket)));
  std::unique_ptr<TlsSession> session;
  if (tls != nullptr) {
    WEIR_TRY_ASSIGN(session, tls->accept(watched->descriptor()));
  }
  stream_ = std::make_shared<SocketStream>(std::move(watched), std::move(session),
                                           [this] { shared_from_this()->advance(); });
  return {};
}

void Connection::close(std::string_view reason) {
  reservation_.reset();
  context_.owner.on_closed(*this, reason);
  stream_.reset();
  sasl_.reset();
  if (broker_ != nullptr) {
    std::exchange(broker_, nullptr)->close();
  }
}

void Connection::close_if_expired(MonotonicTime now) {
  const ConnectionLimits& limits = context_.limits;
  const bool is_paused = request_.is_complete() || may_defer_body() || needs_room();
  const bool is_receiving = request_.received_bytes() > 0 && !is_paused;
  // A paused connection is not read, so the end of its input would go unnoticed.
  const bool may_expire = responses_.is_empty() || is_paused;
  if (lingers_since_) {
    if (now - *lingers_since_ > kLingerMax) {
      close("");
    }
  } else if (broker_ == nullptr && now - started_ > limits.authentication_timeout) {
    close("not authenticated within weir.authentication.timeout.ms");
  } else if (is_receiving && now - last_received_ > limits.stall_timeout) {
    close("request stalled for weir.connection.stall.timeout.ms");
  } else if (!responses_.output().empty() && now - last_sent_ > limits.stall_timeout) {
    close("response not read for weir.connection.stall.timeout.ms");
  } else if (!is_attached() && may_expire &&
             now - std::max(last_received_, last_sent_) > limits.idle_timeout) {
    close("");
  }
}

void Connection::finish() {
  is_finishing_ = true;
  must_linger_ = false;
  advance_later();
}

void Connection::admit() {
  awaits_room_ = false;
  reserve();
  advance_later();
}

RequestKind Connection::request_kind() const {
  return request_.type() == kProduceApiKey ? RequestKind::kProduce : RequestKind::kOther;
}

void Connection::reserve() {
  reservation_ = std::make_shared<RequestCharge>(context_.services.reserved_bytes(request_kind()),
                                                 request_.frame_bytes());
  last_received_ = context_.clock.monotonic();
}

void Connection::keep_members() {
  if (broker_ != nullptr) {
    broker_->keep_members();
  }
}

// Closing a socket with unread requests would reset it. The client could then miss responses, and
// send their batches again.
void Connection::ask_to_reconnect() {
  if (!std::exchange(is_finishing_, true)) {
    must_linger_ = true;
    advance();
  }
}

void Connection::connect_to_broker() {
  client_.disconnect_if = [loop = &loop_, weak = weak_from_this()](
                              Duration delay, std::function<bool()> condition) {
    loop->post_after(delay, [weak, holds = std::move(condition)] {
      if (const std::shared_ptr<Connection> self = weak.lock(); self != nullptr && holds()) {
        self->ask_to_reconnect();
      }
    });
  };
  broker_ = context_.services.broker().connect(client_);
  if (!client_.is_attached) {
    throttle_.emplace(context_.services.new_throttle(client_.principal));
  }
}

void Connection::advance() {
  if (!stream_) {
    return;
  }
  const Status done = transfer();
  if (!stream_) {
    return;  // another thread has closed it
  }
  if (!done.ok()) {
    close(done.error().code() == Errc::kClosed || lingers_since_ ? responses_.close_reason()
                                                                 : done.error().message());
    return;
  }
  // Writes stay charged to the connection until they finish. A waiting request is cancelled.
  const bool is_ending = has_input_ended_ || is_finishing_ || !responses_.close_reason().empty();
  if (must_linger_ && !has_input_ended_ && responses_.close_reason().empty()) {
    if (responses_.is_empty() && !lingers_since_) {
      lingers_since_ = context_.clock.monotonic();
      stream_->end_output();
      advance_later();
    }
  } else if ((is_ending && responses_.is_empty()) || (has_input_ended_ && barrier_)) {
    close(responses_.close_reason());
    return;
  }
  const Size size{.buffered_bytes = request_.received_bytes() + responses_.bytes(),
                  .allocated_bytes = request_.allocated_bytes() + responses_.allocated_bytes()};
  context_.owner.on_resized(std::exchange(size_, size), size);
}

std::optional<MonotonicTime> Connection::awaits_client_since() const {
  if (is_in_call_) {
    return std::nullopt;
  }
  if (!responses_.output().empty()) {
    return last_sent_;
  }
  if (request_.allocated_bytes() == 0 || request_.is_complete()) {
    return std::nullopt;
  }
  const bool is_overdue = has_reservation() && context_.clock.monotonic() - body_started_at_ >
                                                   context_.limits.stall_timeout;
  return is_overdue ? body_started_at_ : last_received_;
}

void Connection::advance_later() {
  if (std::exchange(is_scheduled_, true)) {
    return;
  }
  loop_.post([weak = weak_from_this()] {
    if (const std::shared_ptr<Connection> self = weak.lock()) {
      self->is_scheduled_ = false;
      self->advance();
    }
  });
}

// The owner chooses whom to close for memory by the sizes between two turns.
template <class Call>
auto Connection::use_stream(const Call& call) {
  if (context_.owner.is_short_of_memory()) {
    return call(*stream_);
  }
  is_in_call_ = true;
  const std::shared_ptr<SocketStream> stream = stream_;
  auto result = context_.threads.in_parallel([&] { return call(*stream); });
  is_in_call_ = false;
  if (!stream_) {
    result = Error(Errc::kClosed, "the connection was closed");
  }
  return result;
}

Status Connection::transfer() {
  if (!has_shaken_hands_) {
    WEIR_TRY_ASSIGN(has_shaken_hands_,
                    use_stream([](SocketStream& stream) { return stream.handshake(); }));
    if (!has_shaken_hands_) {
      return {};
    }
    if (stream_->tls() != nullptr && sasl_ == nullptr) {
      WEIR_TRY_ASSIGN(const std::optional<TlsPrincipal> peer, stream_->tls()->peer_principal());
      if (peer) {
        client_.principal = peer->name;
        client_.principal_aliases = peer->aliases;
      }
    }
  }
  if (broker_ == nullptr && sasl_ == nullptr) {
    connect_to_broker();
  }
  WEIR_TRY(send());
  return receive();
}

Status Connection::send() {
  for (int turn = 0; turn < kTransfersPerTurn; ++turn) {
    if (responses_.output().empty()) {
      return {};
    }
    const auto write = [this](SocketStream& stream) { return stream.write(responses_.output()); };
    WEIR_TRY_ASSIGN(const std::size_t sent, use_stream(write));
    if (sent == 0) {
      return {};
    }
    responses_.consume(sent);
    last_sent_ = context_.clock.monotonic();
  }
  advance_later();
  return {};
}

Status Connection::receive() {
  for (int turn = 0; turn < kTransfersPerTurn; ++turn) {
    if (request_.is_complete() && lingers_since_) {
      request_.take();
      reservation_.reset();
    } else if (request_.is_complete() && may_dispatch() && !awaits_quota()) {
      WEIR_TRY(dispatch(request_.take()));
    }
    if (request_.is_complete() || has_input_ended_ || !may_read()) {
      return {};
    }
    if (request_.allocated_bytes() == 0) {
      body_started_at_ = context_.clock.monotonic();
    }
    const Result<std::size_t> count =
        use_stream([space = request_.space()](SocketStream& stream) { return stream.read(space); });
    if (!count.ok()) {
      has_input_ended_ = true;
      return count.error().code() == Errc::kClosed ? Status() : count.status();
    }
    if (*count == 0) {
      return {};
    }
    last_received_ = context_.clock.monotonic();
    size_received_at_ = request_.frame_bytes() == 0 ? last_received_ : size_received_at_;
    const ConnectionLimits& limits = context_.limits;
    WEIR_TRY(
        sasl_ != nullptr
            ? request_.commit(*count, limits.sasl_request_bytes_max, "sasl.server.max.receive.size")
            : request_.commit(*count, limits.request_bytes_max, "socket.request.max.bytes"));
  }
  advance_later();
  return {};
}

// A connection pauses only while it has a reply or a write outstanding, which will resume it.
bool Connection::may_dispatch() const {
  if (is_finishing_ || !responses_.close_reason().empty()) {
    return false;
  }
  return responses_.is_empty() ||
         (sasl_ == nullptr && !barrier_ && responses_.pending() < kPipelinedRequestsMax &&
          responses_.bytes() < context_.limits.connection_bytes_max &&
          !context_.owner.is_short_of_memory());
}

// The size of a request is always read, so that the end of the input is noticed.
bool Connection::may_defer_body() const {
  return request_.received_bytes() > 0 && request_.allocated_bytes() == 0 && !responses_.is_empty();
}

// A client that is not authenticated must not make others wait.
bool Connection::needs_room() const {
  return request_.frame_bytes() > kSmallRequestBytes && request_.type().has_value() &&
         !has_reservation() && sasl_ == nullptr;
}

// Room is reserved only for a request that can run at once. Behind a long fetch or a quota, it
// would be withheld from the others for as long as this client likes.
bool Connection::may_read() {
  if (!needs_room()) {
    return has_reservation() || !may_defer_body() || !context_.owner.is_short_of_memory();
  }
  if (awaits_room_ || (!lingers_since_ && (!may_dispatch() || awaits_quota()))) {
    return false;
  }
  awaits_room_ = !context_.owner.ask_for_room(*this);
  if (!awaits_room_) {
    reserve();
  }
  return !awaits_room_;
}

bool Connection::awaits_quota() {
  const Duration left =
      throttle_ ? throttle_->muted_until() - context_.clock.monotonic() : Duration();
  if (left <= Duration::zero()) {
    return false;
  }
  if (!std::exchange(has_quota_timer_, true)) {
    loop_.post_after(std::min(left, kQuotaTimerMax), [weak = weak_from_this()] {
      if (const std::shared_ptr<Connection> self = weak.lock()) {
        self->has_quota_timer_ = false;
        self->advance();
      }
    });
  }
  return true;
}

// Only Produce keeps its reservation. Others can wait for requests that would then find no room,
// as a fetch waits for records and a join for the other members.
Result<std::shared_ptr<RequestCharge>> Connection::charge_for(std::int16_t api_key,
                                                              std::size_t bytes) {
  if (auto reserved = std::exchange(reservation_, nullptr); reserved && api_key == kProduceApiKey) {
    return reserved;
  }
  // Closing a connection does not free the requests that the broker still has to run.
  std::atomic<std::size_t>& submitted = context_.services.submitted_bytes();
  if (submitted + bytes > context_.limits.total_bytes_max) {
    return Error(
        Errc::kExhausted,
        "unfinished requests exceed weir.server.buffer.bytes; check the speed of the disk");
  }
  if (submitted >
      MemoryBudget::process().share(MemoryUse::kConnections) + context_.limits.request_bytes_max) {
    return Error(Errc::kExhausted,
                 "unfinished requests exceed their share of weir.memory.max.bytes; check the speed "
                 "of the disk");
  }
  return std::make_shared<RequestCharge>(submitted, bytes);
}

Status Connection::dispatch(const SharedSlice& frame) {
  if (sasl_ != nullptr) {
    dispatch_to_sasl(responses_.reserve(frame.bytes.size()), frame);
    return {};
  }
  Result<protocol::RequestFrame> request = protocol::parse_request(frame);
  if (!request.ok()) {
    return std::move(request).error().with_context("malformed request header");
  }
  if (identity_ && request->api_key == kSaslHandshakeApiKey) {
    sasl_ = context_.services.new_sasl_session(identity_);
    dispatch_to_sasl(responses_.reserve(frame.bytes.size()), frame);
    return {};
  }
  // The time that the body waited in the socket does not count, but the time to send it does.
  if (identity_ && size_received_at_ + (last_received_ - body_started_at_) > session_end_) {
    return Error(Errc::kUnauthorized,
                 "the client did not re-authenticate within connections.max.reauth.ms");
  }
  WEIR_TRY_ASSIGN(const std::shared_ptr<RequestCharge> charge,
                  charge_for(request->api_key, frame.bytes.size()));
  const ResponseQueue::Ticket ticket = responses_.reserve(frame.bytes.size());
  if (request->api_key != kProduceApiKey) {
    barrier_ = ticket;
  }
  if (throttle_) {
    throttle_->on_request(*request, frame.bytes.size(), context_.clock.monotonic());
  }
  broker_->submit(std::move(*request),
                  [loop = &loop_, weak = weak_from_this(), ticket, charge](Reply reply) {
                    charge->release();
                    loop->post([weak, ticket, arrived = std::move(reply)]() mutable {
                      if (const std::shared_ptr<Connection> self = weak.lock()) {
                        self->on_reply(ticket, std::move(arrived));
                      }
                    });
                  });
  return {};
}

void Connection::dispatch_to_sasl(ResponseQueue::Ticket ticket, const SharedSlice& frame) {
  reservation_.reset();
  // The session is held weakly, so that no key is derived for a connection that was closed.
  context_.services.sasl_executor().post([loop = &loop_, weak = weak_from_this(),
                                          weak_session = std::weak_ptr(sasl_), ticket, frame,
                                          delay = context_.limits.failed_authentication_delay] {
    const std::shared_ptr<SaslSession> session = weak_session.lock();
    if (session == nullptr) {
      return;
    }
    const SaslSession::Outcome outcome = session->handle(frame);
    loop->post_after(outcome.reply.close_reason.empty() ? Duration(0) : delay,
                     [weak, ticket, outcome] {
                       if (const std::shared_ptr<Connection> self = weak.lock()) {
                         self->on_sasl_outcome(ticket, outcome);
                       }
                     });
  });
}

void Connection::on_sasl_outcome(ResponseQueue::Ticket ticket, SaslSession::Outcome outcome) {
  if (outcome.identity) {
    client_.principal = outcome.identity->principal;
    sasl_.reset();
    if (context_.limits.session_lifetime > Duration::zero()) {
      identity_ = std::move(outcome.identity);
      session_end_ = context_.clock.monotonic() + context_.limits.session_lifetime;
    }
  }
  on_reply(ticket, std::move(outcome.reply));
}

void Connection::on_reply(ResponseQueue::Ticket ticket, Reply reply) {
  if (barrier_ == ticket) {
    barrier_.reset();
    if (throttle_) {
      throttle_->on_reply(reply, context_.clock.monotonic());
    }
  }
  if (responses_.output().empty()) {
    last_sent_ = context_.clock.monotonic();
  }
  responses_.complete(ticket, std::move(reply));
  // One sync acknowledges many requests, and their responses can share a write.
  if (responses_.pending() > 0) {
    advance_later();
  } else {
    advance();
  }
}

}  // namespace weir::log
