#include "log/server/socket/tcp_transport.h"

#include "log/format/protocol/wire.h"
#include "log/server/socket/inbound_connection.h"
#include "log/server/socket/listener.h"
#include "log/server/socket/node_link.h"

#include <weir/runtime/logger.h>
#include <weir/runtime/thread_annotations.h>

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <set>
#include <utility>

namespace weir::log {
namespace {

constexpr std::size_t kControlQueueBytes = 32U << 20U;
constexpr std::size_t kBulkQueueBytes = kNodeMessageBytesMax;
constexpr std::size_t kPostedBytesMax = 4 * kNodeMessageBytesMax;
constexpr std::size_t kFormationBytes = sizeof(Uuid::bytes);  // they end every message
constexpr std::size_t kPostedMessageOverhead = 256;
constexpr std::size_t kNodeHandshakesMax = 128;
constexpr std::size_t kNodeConnectionsMax = 2048;
constexpr std::size_t kNodeWarningsMax = 100;
constexpr Duration kNodeWarningWindow = std::chrono::hours(1);

SharedSlice encode_formation(const Uuid& formation) {
  protocol::WireWriter out(0, false);
  out.write(formation);
  return out.slices().front();
}

// What this node knows about another one.
struct Remote {
  Remote(LinkContext& context, NodeLink::Owner& owner, NodeId id)
      : control(context, owner, id, kControlQueueBytes),
        bulk(context, owner, id, kBulkQueueBytes) {}

  NodeLink control;
  NodeLink bulk;
  std::string address;  // from set_address(), or else from its first contact
};

class LoopTransport final : public TcpTransport,
                            private InboundConnection::Owner,
                            private NodeLink::Owner {
 public:
  LoopTransport(const TcpTransportOptions& options, const Clock& clock,
                std::unique_ptr<NodeSecurity> security, std::unique_ptr<EventLoop> loop)
      : security_(std::move(security)),
        loop_(std::move(loop)),
        context_{.loop = *loop_,
                 .clock = clock,
                 .security = *security_,
                 .authenticator = *authenticator_,
                 .resolver = *resolver_,
                 .session_timeout = options.session_timeout,
                 .handshake_timeout = options.handshake_timeout,
                 .self = {.cluster_id = options.cluster_id}} {}
  ~LoopTransport() override { stop_loop(); }

  Status listen(const SocketAddress& local) {
    const ListenerConfig config{
        .name = std::string(kNodeListenerName), .address = local, .advertised_host = {}};
    WEIR_TRY_ASSIGN(listener_, Listener::open_tcp(*loop_, config, nullptr));
    address_ = listener_->address();
    return {};
  }

  void start(Peer self, Receiver receiver) override {
    post([this, peer = std::move(self), callbacks = std::move(receiver)] {
      context_.self.peer = peer;
      receiver_ = callbacks;
      listener_->start({.accept = [this](AcceptedClient client) { accept(std::move(client)); },
                        .warn = [this](const std::string& message) { warn_once(message); }});
      tick();
    });
  }

  void stop() override { stop_loop(); }

  void set_address(NodeId node, const std::string& target) override {
    post([this, node, target] { remote(node).address = target; });
  }

  void set_established() override {
    post([this] { context_.self.is_established = true; });
  }

  void set_formation(const Uuid& formation) override {
    post([this, formation] { formation_ = encode_formation(formation); });
  }

  void send(NodeId to, std::int16_t type, std::vector<SharedSlice> body) override {
    const std::size_t size = bytes_in_slices(body) + kFormationBytes;
    const std::size_t charge = size + kPostedMessageOverhead;
    const bool is_bulk = type >= kFirstBulkType;
    std::atomic<std::size_t>* const posted = is_bulk ? &posted_bulk_ : &posted_control_;
    if (type < 0 || size > kNodeMessageBytesMax || *posted > kPostedBytesMax) {
      return;
    }
    *posted += charge;
    post([this, to, type, is_bulk, posted, charge, message = std::move(body)]() mutable {
      *posted -= charge;
      const auto found = remotes_.find(to);
      if (found != remotes_.end() && context_.self.peer.id != kNoNode) {
        message.push_back(formation_);
        (is_bulk ? found->second.bulk : found->second.control).send(type, std::move(message));
      }
    });
  }

  const std::string& address() const override { return address_; }
  const std::string& principal() const override { return security_->principal(); }

  std::string problems() const override {
    const MutexLock lock(mutex_);
    std::string text;
    for (const auto& [node, problem] : problems_) {
      text += text.empty() ? "" : "; ";
      text += problem;
    }
    return text;
  }

 private:
  void post(EventLoop::Task task) {
    if (!is_stopped_) {
      loop_->post(std::move(task));
    }
  }

  void stop_loop() {
    if (!is_stopped_.exchange(true)) {
      loop_->stop([this] {
        listener_.reset();
        inbound_.clear();
        remotes_.clear();
      });
    }
  }

  Remote& remote(NodeId node) {
    NodeLink::Owner& owner = *this;
    return remotes_.try_emplace(node, context_, owner, node).first->second;
  }

  void tick() {
    const MonotonicTime now = context_.clock.monotonic();
    for (const auto& connection : std::vector(inbound_)) {
      connection->tick(now);
    }
    for (auto& [id, node] : remotes_) {
      node.control.tick(now);
      node.bulk.tick(now);
    }
    // If this node's id is listed at another address, a node with that id may be running there.
    const NodeHello& self = context_.self;
    const auto own = remotes_.find(self.peer.id);
    if (!self.is_established && own != remotes_.end() && own->second.address != self.peer.address) {
      own->second.control.send(node_frame::kPing, {});
    }
    loop_->post_after(context_.ping_interval(), [this] { tick(); });
  }

  void accept(AcceptedClient client) {
    // The oldest handshake yields, so that idle strangers cannot lock the nodes out.
    const auto is_pending = [](const auto& connection) { return connection->remote() == nullptr; };
    if (std::cmp_greater_equal(std::ranges::count_if(inbound_, is_pending), kNodeHandshakesMax)) {
      (*std::ranges::find_if(inbound_, is_pending))
          ->close(Error(Errc::kExhausted, "too many unfinished handshakes"));
    }
    if (const Status opened = open_inbound(std::move(client)); !opened.ok()) {
      warn_once(fmt::format("cannot accept a node connection: {}", opened.error().message()));
    }
  }

  Status open_inbound(AcceptedClient client) {
    if (inbound_.size() >= kNodeConnectionsMax) {
      return Error(Errc::kExhausted, fmt::format("{} are open", kNodeConnectionsMax));
    }
    WEIR_TRY_ASSIGN(auto socket, loop_->watch(std::move(client.socket)));
    std::unique_ptr<TlsSession> session;
    if (const TlsContext* const tls = security_->accepting_tls()) {
      WEIR_TRY_ASSIGN(session, tls->accept(socket->descriptor()));
    }
    InboundConnection::Owner& owner = *this;
    inbound_.push_back(std::make_shared<InboundConnection>(context_, owner, client.info.host));
    inbound_.back()->open(std::move(socket), std::move(session));
    return {};
  }

  static bool is_with_rival(const NodeConnection* connection, const Peer& peer) {
    const NodeHello* const other = connection != nullptr ? connection->remote() : nullptr;
    return other != nullptr && other->peer.id == peer.id &&
           other->peer.incarnation != peer.incarnation;
  }

  const Peer* talking_rival(const Peer& peer) const {
    std::vector<const NodeConnection*> connections;
    if (const auto found = remotes_.find(peer.id); found != remotes_.end()) {
      connections = {found->second.control.connection(), found->second.bulk.connection()};
    }
    for (const auto& connection : inbound_) {
      connections.push_back(connection.get());
    }
    for (const NodeConnection* const connection : connections) {
      if (is_with_rival(connection, peer) && connection->is_talking()) {
        return &connection->remote()->peer;
      }
    }
    return nullptr;
  }

  std::optional<NodeRefusal> admit(const NodeHello& caller) override {
    if (auto refusal = judge_caller(context_.self, caller, talking_rival(caller.peer))) {
      return refusal;
    }
    // Two established incarnations both stay connected, until the controller rejects one.
    for (const auto& connection : std::vector(inbound_)) {
      if (is_with_rival(connection.get(), caller.peer) &&
          !(connection->is_talking() && connection->remote()->is_established)) {
        connection->close(Error(Errc::kClosed, "the node was replaced"));
      }
    }
    if (Remote& node = remote(caller.peer.id); node.address.empty()) {
      node.address = caller.peer.address;
    }
    // Later, because address_of() sees the connection only when this call has returned.
    loop_->post([this, peer = caller.peer] {
      remote(peer.id).control.on_contact(peer);
      remote(peer.id).bulk.on_contact(peer);
    });
    return std::nullopt;
  }

  void on_message(const Peer& from, std::int16_t type, SharedSlice body) override {
    if (body.bytes.size() < kFormationBytes) {
      return;
    }
    Peer sender = from;
    std::ranges::copy(body.bytes.substr(body.bytes.size() - kFormationBytes),
                      sender.formation.bytes.begin());
    body.bytes.remove_suffix(kFormationBytes);
    receiver_.on_message(sender, type, std::move(body));
  }

  void on_inbound_closed(const InboundConnection& closed) override {
    std::erase_if(inbound_, [&](const auto& connection) { return connection.get() == &closed; });
  }

  // A connected node knows its address better than the metadata, which may predate its restart.
  std::optional<Endpoint> address_of(NodeId node) const override {
    std::string_view text = remotes_.at(node).address;
    for (const auto& connection : inbound_) {
      if (connection->remote() != nullptr && connection->remote()->peer.id == node) {
        text = connection->remote()->peer.address;
      }
    }
    return parse_node_address(text);
  }

  void on_attempt(NodeId node, const std::string& problem) override {
    bool had_problem = false;
    {
      const MutexLock lock(mutex_);
      had_problem = problems_.erase(node) > 0;
      if (!problem.empty()) {
        problems_.emplace(node, problem);
      }
    }
    if (had_problem && problem.empty()) {
      WEIR_INFO("node {} is reachable", node);
    } else if (!had_problem && !problem.empty()) {
      WEIR_INFO("{}", problem);
    }
  }

  void on_rejected(const Error& cause) override {
    if (!context_.self.is_established && !std::exchange(is_rejected_, true)) {
      receiver_.on_refused(cause);
    }
  }

  void warn_once(const std::string& message) override {
    if (const MonotonicTime now = context_.clock.monotonic(); now >= warning_window_end_) {
      warnings_.clear();
      warning_window_end_ = now + kNodeWarningWindow;
    }
    if (warnings_.size() < kNodeWarningsMax && warnings_.insert(message).second) {
      WEIR_WARN("{}", message);
    }
  }

  const std::unique_ptr<NodeSecurity> security_;
  const std::unique_ptr<EventLoop> loop_;  // outlives the executors, whose results are posted to it
  const std::unique_ptr<Executor> authenticator_ = make_asio_executor(1);
  const std::unique_ptr<Executor> resolver_ = make_asio_executor(2);
  std::string address_;
  std::atomic<bool> is_stopped_ = false;
  // Bytes of the messages that wait for the loop.
  std::atomic<std::size_t> posted_control_ = 0;
  std::atomic<std::size_t> posted_bulk_ = 0;
  mutable Mutex mutex_;
  std::map<NodeId, std::string> problems_ WEIR_GUARDED_BY(mutex_);

  // These are confined to the loop's thread.
  LinkContext context_;
  Receiver receiver_;
  SharedSlice formation_ = encode_formation({});
  std::unique_ptr<Listener> listener_;
  std::vector<std::shared_ptr<InboundConnection>> inbound_;  // oldest first
  std::map<NodeId, Remote> remotes_;
  std::set<std::string> warnings_;
  MonotonicTime warning_window_end_{};
  bool is_rejected_ = false;
};

}  // namespace

Result<std::unique_ptr<TcpTransport>> TcpTransport::open(const TcpTransportOptions& options,
                                                         const Clock& clock) {
  WEIR_TRY_ASSIGN(auto security, NodeSecurity::load(options.security));
  WEIR_TRY_ASSIGN(auto loop, EventLoop::start());
  auto transport =
      std::make_unique<LoopTransport>(options, clock, std::move(security), std::move(loop));
  WEIR_TRY(transport->listen(options.address));
  return std::unique_ptr<TcpTransport>(std::move(transport));
}

}  // namespace weir::log
