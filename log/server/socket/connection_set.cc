#include "log/server/socket/connection_set.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <sys/resource.h>
#include <utility>

namespace weir::log {
namespace {

constexpr std::size_t kWarningsPerWindow = 10;
constexpr Duration kWarningWindow = std::chrono::seconds(10);
// A client that has made progress within this time is not stalled.
constexpr Duration kStallMin = std::chrono::seconds(1);
// Large requests may reserve these parts of the connections' memory. Fetches take up to half.
constexpr std::size_t kProducePart = 4;
constexpr std::size_t kOtherPart = 8;

// Leaves a quarter of the process's descriptors for the log's files.
std::size_t descriptors_for_connections() {
  rlimit limit{};
  return ::getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur / 4 * 3 : SIZE_MAX;
}

}  // namespace

ConnectionSet::ConnectionSet(NetworkThreads& threads, const Clock& clock,
                             const ConnectionLimits& limits, RequestServices& services)
    : context_{.threads = threads,
               .clock = clock,
               .limits = limits,
               .services = services,
               .owner = *this},
      connections_max_(std::min(limits.connections_max, descriptors_for_connections())) {}

void ConnectionSet::add(AcceptedClient client) {
  if (is_draining_) {
    return;
  }
  ++accepted_;
  std::atomic<std::size_t>& count = client.info.is_attached ? attached_count_ : network_count_;
  if (count >= connections_max_) {
    report_drop(client.peer, fmt::format("{} connections are open; raise max.connections or the "
                                         "limit on open files",
                                         connections_max_));
    return;
  }
  ++count;
  const auto connection = std::make_shared<Connection>(context_);
  open_.emplace(connection.get(), connection);
  schedule_sweep();
  connection->start(std::move(client));
}

void ConnectionSet::close_all() {
  for (const std::shared_ptr<Connection>& connection : snapshot()) {
    connection->keep_members();
    connection->close("");
  }
}

void ConnectionSet::drain() {
  is_draining_ = true;
  for (const std::shared_ptr<Connection>& connection : snapshot()) {
    connection->keep_members();
    connection->finish();
  }
}

void ConnectionSet::on_resized(Connection::Size before, Connection::Size after) {
  buffered_bytes_ += after.buffered_bytes - before.buffered_bytes;  // modular, so it also subtracts
  charge_.set(charge_.bytes() + after.allocated_bytes - before.allocated_bytes);
  while (const std::shared_ptr<Connection> connection = next_to_close_for_memory()) {
    connection->close(
        "it is slow to send a request or read a response, and connections exceed "
        "weir.server.buffer.bytes or their share of weir.memory.max.bytes");
  }
  admit_waiting();
}

std::size_t ConnectionSet::bytes_max() const {
  return std::min(context_.limits.total_bytes_max,
                  MemoryBudget::process().share(MemoryUse::kConnections));
}

std::size_t ConnectionSet::room_bytes(RequestKind kind) const {
  return bytes_max() / (kind == RequestKind::kProduce ? kProducePart : kOtherPart);
}

bool ConnectionSet::has_room(RequestKind kind) const {
  return context_.services.reserved_bytes(kind) <= room_bytes(kind);
}

bool ConnectionSet::ask_for_room(Connection& connection) {
  const RequestKind kind = connection.request_kind();
  if (waiting_[kind].empty() && has_room(kind)) {
    return true;
  }
  waiting_[kind].push_back(&connection);
  return false;
}

void ConnectionSet::admit_waiting() {
  for (auto& [kind, queue] : waiting_) {
    for (; !queue.empty() && has_room(kind); queue.pop_front()) {
      queue.front()->admit();
    }
  }
}

// Otherwise a few stalled clients would stop all producers for the whole stall timeout.
void ConnectionSet::close_stalled_reservations() {
  const MonotonicTime stalled_before = context_.clock.monotonic() - kStallMin;
  for (const std::shared_ptr<Connection>& connection : snapshot()) {
    const std::optional<MonotonicTime> since = connection->awaits_client_since();
    if (connection->has_reservation() && !waiting_[connection->request_kind()].empty() && since &&
        *since < stalled_before) {
      connection->close("its request stalled while others waited for memory");
    }
  }
}

// Reservations bound the large requests, so the excess is responses, small requests and
// authentications. The client that has stalled for longest goes first: under a small budget, it
// often holds no more than a healthy one. The largest holder does not count, so that the largest
// permitted response fits any budget.
std::shared_ptr<Connection> ConnectionSet::next_to_close_for_memory() const {
  std::size_t limit = bytes_max();
  for (const RequestKind kind : {RequestKind::kProduce, RequestKind::kOther}) {
    const std::size_t reserved = context_.services.reserved_bytes(kind);
    limit += reserved - std::min(reserved, room_bytes(kind));
  }
  if (charge_.bytes() <= limit) {
    return nullptr;
  }
  const Connection* largest = nullptr;
  const Connection* slowest = nullptr;
  MonotonicTime slowest_since = context_.clock.monotonic() - kStallMin;
  for (const auto& [connection, owner] : open_) {
    const std::optional<MonotonicTime> since = connection->awaits_client_since();
    if (!since || connection->has_reservation()) {
      continue;
    }
    if (largest == nullptr ||
        connection->size().allocated_bytes > largest->size().allocated_bytes) {
      largest = connection;
    }
    if (*since < slowest_since) {
      slowest = connection;
      slowest_since = *since;
    }
  }
  if (largest == nullptr || charge_.bytes() - largest->size().allocated_bytes <= limit) {
    return nullptr;
  }
  return open_.at(slowest != nullptr ? slowest : largest);
}

void ConnectionSet::on_closed(Connection& connection, std::string_view reason) {
  if (open_.erase(&connection) == 0) {
    return;
  }
  --(connection.is_attached() ? attached_count_ : network_count_);
  buffered_bytes_ -= connection.size().buffered_bytes;
  charge_.set(charge_.bytes() - connection.size().allocated_bytes);
  if (!reason.empty()) {
    report_drop(connection.peer(), reason);
  }
  if (connection.awaits_room()) {
    std::erase(waiting_[connection.request_kind()], &connection);
  }
  admit_waiting();
}

bool ConnectionSet::is_short_of_memory() const {
  return charge_.bytes() > bytes_max() / 2;
}

void ConnectionSet::report_drop(std::string_view peer, std::string_view reason) {
  ++dropped_;
  warn(fmt::format("closed the connection from {}: {}", peer, reason));
}

void ConnectionSet::warn(std::string_view message) {
  if (const MonotonicTime now = context_.clock.monotonic(); now >= warning_window_end_) {
    if (warnings_ > kWarningsPerWindow) {
      WEIR_WARN("warnings about connections were suppressed count={}",
                warnings_ - kWarningsPerWindow);
    }
    warnings_ = 0;
    warning_window_end_ = now + kWarningWindow;
  }
  if (++warnings_ <= kWarningsPerWindow) {
    WEIR_WARN("{}", message);
  }
}

// One periodic pass costs less than resetting a timer for every request.
void ConnectionSet::schedule_sweep() {
  if (open_.empty() || std::exchange(is_sweep_scheduled_, true)) {
    return;
  }
  const ConnectionLimits& limits = context_.limits;
  const Duration shortest =
      std::min({limits.idle_timeout, limits.stall_timeout, limits.authentication_timeout});
  const Duration period =
      std::clamp<Duration>(shortest / 4, std::chrono::milliseconds(10), std::chrono::seconds(1));
  context_.threads.first().post_after(period, [this] {
    is_sweep_scheduled_ = false;
    const MonotonicTime now = context_.clock.monotonic();
    for (const std::shared_ptr<Connection>& connection : snapshot()) {
      connection->close_if_expired(now);
    }
    admit_waiting();  // the request of a closed connection ends without a notice
    close_stalled_reservations();
    schedule_sweep();
  });
}

std::vector<std::shared_ptr<Connection>> ConnectionSet::snapshot() const {
  std::vector<std::shared_ptr<Connection>> connections;
  connections.reserve(open_.size());
  for (const auto& [key, connection] : open_) {
    connections.push_back(connection);
  }
  return connections;
}

void ConnectionSet::collect(std::vector<MetricSample>& samples) const {
  const auto sample = [&](const char* name, std::size_t value, MetricKind kind, const char* help) {
    samples.push_back({name, "", static_cast<double>(value), kind, help});
  };
  sample("weir_server_connections", network_count_, MetricKind::kGauge, "Open TCP connections.");
  sample("weir_server_attached_connections", attached_count_, MetricKind::kGauge,
         "Open connections through the data directory.");
  sample("weir_server_buffered_bytes", buffered_bytes_, MetricKind::kGauge,
         "Bytes of unanswered requests and unsent responses.");
  sample("weir_server_connections_accepted_total", accepted_, MetricKind::kCounter,
         "Accepted connections.");
  sample("weir_server_connections_dropped_total", dropped_, MetricKind::kCounter,
         "Connections closed because of a limit, a malformed request or failed authentication.");
  context_.services.quotas().collect(samples);
}

}  // namespace weir::log
