#include "log/server/admin/node_connections.h"

#include <fmt/format.h>

#include <sstream>

namespace weir::log::admin {
namespace {

constexpr Duration kActionTimeout = std::chrono::seconds(5);
// After this time without a caller, a silent server may have recovered long ago.
constexpr Duration kSilenceMemory = std::chrono::seconds(30);

Status ping(ServerSession& session) {
  session.set_timeout(NodeConnections::kAnswerTimeout);
  return session.call_version<protocol::ApiVersionsResponse>(protocol::ApiVersionsRequest(), 0)
      .status();
}

bool has_timed_out(const Status& status) {
  return !status.ok() && status.error().code() == Errc::kTimedOut;
}

}  // namespace

std::vector<std::string> bootstrap_addresses(std::string list) {
  std::ranges::replace(list, ',', ' ');
  std::istringstream in(list);
  std::vector<std::string> addresses;
  for (std::string address; in >> address;) {
    const std::size_t scheme = address.find("://");
    address.erase(0, scheme == std::string::npos ? 0 : scheme + 3);
    const bool has_port = address.find(':') != std::string::npos && !address.ends_with(']');
    addresses.push_back(has_port ? address : address + ":9092");
  }
  return addresses;
}

std::string host_and_port(const std::string& host, std::int32_t port) {
  return fmt::format("{}:{}", host.find(':') == std::string::npos ? host : "[" + host + "]", port);
}

NodeConnections::~NodeConnections() {
  std::vector<std::future<void>> probes;  // they are awaited without the lock, which they need
  const MutexLock lock(mutex_);
  probes.reserve(servers_.size());
  for (auto& [target, server] : servers_) {
    probes.push_back(std::move(server.probe));
  }
}

Status NodeConnections::with_server(const std::string& address, const Action& action) {
  const std::string target =
      unix_socket_.empty() ? address : std::string(Channel::kUnixPrefix) + unix_socket_;
  WEIR_TRY_ASSIGN(Session session, take(target));
  session->set_timeout(kActionTimeout);
  Status done = action(*session);
  const MutexLock lock(mutex_);
  Server& server = servers_[target];
  if (!session->is_usable() && has_timed_out(done)) {
    server.slow = Deadline(kActionTimeout);
  } else if (session->is_usable() && server.idle.size() < kIdleMax) {
    server.idle.push_back(std::move(session));
  }
  return done;
}

Result<NodeConnections::Session> NodeConnections::take(const std::string& target) {
  Session session;
  {
    const MutexLock lock(mutex_);
    Server& server = servers_[target];
    if (!server.silent.expired()) {
      start_probe(target, server);
    }
    if (!server.silent.expired() || !server.slow.expired()) {
      return Error(Errc::kTimedOut, "no response in time");
    }
    if (!server.idle.empty()) {
      session = std::move(server.idle.back());
      server.idle.pop_back();
    }
  }
  if (session != nullptr) {
    const Status alive = ping(*session);
    if (alive.ok()) {
      return session;
    }
    if (has_timed_out(alive)) {
      note_silence(target);
      return alive.error();
    }
  }
  Result<Session> opened = ServerSession::open(target, security_, kAnswerTimeout);
  if (has_timed_out(opened.status())) {
    note_silence(target);
  }
  return opened;
}

void NodeConnections::note_silence(const std::string& target) {
  const MutexLock lock(mutex_);
  Server& server = servers_[target];
  server.idle.clear();
  server.silent = Deadline(kSilenceMemory);
}

void NodeConnections::start_probe(const std::string& target, Server& server) {
  if (server.probe.valid() &&
      server.probe.wait_for(Duration::zero()) != std::future_status::ready) {
    return;
  }
  server.probe = std::async(std::launch::async, [this, target] {
    const Status opened = ServerSession::open(target, security_, kAnswerTimeout).status();
    const MutexLock lock(mutex_);
    servers_[target].silent = Deadline(has_timed_out(opened) ? kSilenceMemory : Duration::zero());
  });
}

}  // namespace weir::log::admin
