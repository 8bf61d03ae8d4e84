#include "apps/lib/console/directory_views.h"

#include <weir/log/directory_holder.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::console {
namespace {

// Short, because a shutdown waits for the requests that are running.
constexpr Duration kHolderTimeout = std::chrono::seconds(5);
// A read-only log sees the topics and groups as of its opening. If they may change, it is opened
// again after this time, but so that opening takes at most a tenth of the time.
constexpr Duration kFilesLifetimeMin = std::chrono::seconds(1);
constexpr int kFilesLifetimeFactor = 10;

struct OwnedView {
  std::unique_ptr<Backend> backend;
  LogView view;
};

// Empty if the file does not exist.
std::string file_version(const std::string& path) {
  const Result<FileInfo> info = posix_file_system().info(path);
  return info.ok() ? fmt::format("{} {} {}", path, info->inode, info->modified) : "";
}

}  // namespace

DirectoryViews::DirectoryViews(std::string path, ConsoleScope scope,
                               std::map<std::string, std::string> client_properties)
    : path_(std::move(path)),
      scope_(std::move(scope)),
      client_properties_(std::move(client_properties)) {}

DirectoryViews::Occupant DirectoryViews::find_occupant() const {
  if (std::optional<log::NodeAccess> node = log::SharedLog::find_node(path_, client_properties_)) {
    std::string version = fmt::format("node {} {}", node->cluster_id, node->bootstrap_servers);
    return {.node = std::move(node), .version = std::move(version)};
  }
  if (log::is_directory_served(path_)) {
    log::NodeAccess holder = log::holder_access(path_);
    std::string version = "holder " + file_version(holder.kafka_options.unix_socket);
    return {.holder = std::move(holder), .version = std::move(version)};
  }
  // A process removes this file before it changes anything.
  return {.version = file_version(join_path(path_, "log/.kafka_cleanshutdown"))};
}

Result<std::unique_ptr<Backend>> DirectoryViews::open_backend(const Occupant& occupant,
                                                              ViewUse use) const {
  if (const auto& remote = occupant.node ? occupant.node : occupant.holder) {
    log::KafkaOptions options = remote->kafka_options;
    options.api_timeout = kHolderTimeout;
    WEIR_TRY_ASSIGN(auto client, log::KafkaBackend::open(remote->bootstrap_servers, options));
    return std::unique_ptr<Backend>(std::move(client));
  }
  if (!path_exists(posix_file_system(), join_path(path_, "log/meta.properties"))) {
    return Error(Errc::kNotFound,
                 fmt::format("{} is not a Weir data directory (it has no log/meta.properties); "
                             "select another, or create a topic in it first",
                             path_));
  }
  if (use == ViewUse::kWrite) {
    WEIR_TRY_ASSIGN(auto held, log::SharedLog::open(path_));
    return std::unique_ptr<Backend>(std::move(held));
  }
  WEIR_TRY_ASSIGN(auto files, log::EmbeddedLog::open(path_, {.read_only = true}));
  return std::unique_ptr<Backend>(std::move(files));
}

Result<std::shared_ptr<const LogView>> DirectoryViews::open_view(const Occupant& occupant,
                                                                 ViewUse use) const {
  const auto owned = std::make_shared<OwnedView>();
  WEIR_TRY_ASSIGN(owned->backend, open_backend(occupant, use));
  LogView& opened = owned->view;
  WEIR_TRY_ASSIGN(opened, make_view(*owned->backend, scope_));
  opened.directory = path_;
  if (occupant.node || occupant.holder) {
    opened.cluster = occupant.node;
    opened.holder = occupant.holder;
  }
  if (opened.state_directory.empty()) {
    opened.state_directory = join_path(path_, "state");
  }
  return std::shared_ptr<const LogView>(owned, &opened);
}

Result<std::shared_ptr<const LogView>> DirectoryViews::view(ViewUse use) {
  const Occupant occupant = find_occupant();
  if (use == ViewUse::kWrite && !occupant.node && !occupant.holder) {
    return open_view(occupant, use);
  }
  std::shared_ptr<const LogView> replaced;  // destroyed without the lock
  const MutexLock lock(mutex_);
  const MonotonicTime began = system_clock().monotonic();
  if (current_ == nullptr || occupant.version != version_ ||
      (version_.empty() && began >= stale_at_)) {
    replaced = std::exchange(current_, nullptr);
    WEIR_TRY_ASSIGN(current_, open_view(occupant, use));
    version_ = occupant.version;
    const MonotonicTime now = system_clock().monotonic();
    stale_at_ = now + std::max<Duration>(kFilesLifetimeMin, kFilesLifetimeFactor * (now - began));
  }
  return current_;
}

}  // namespace weir::console
