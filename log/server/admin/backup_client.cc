#include "log/backup/backup_retry.h"
#include "log/backup/backup_run.h"
#include "log/directory/directory_layout.h"
#include "log/server/admin/backup_source.h"
#include "log/server/socket/attach_socket.h"
#include "log/storage/remote/bucket.h"

#include <weir/log/backup_client.h>
#include <weir/log/internal/remote_waits.h>

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <sstream>

namespace weir::log {
namespace {

// The backups would be lost with the log, and a restore could not use the emptied directory.
Status check_outside_data_directory(const std::string& url) {
  constexpr std::string_view kFileScheme = "file://";
  if (!url.starts_with(kFileScheme)) {
    return {};
  }
  std::error_code ignored;  // the store reports a path that cannot be used
  for (std::filesystem::path folder =
           std::filesystem::weakly_canonical(url.substr(kFileScheme.size()), ignored);
       folder.has_relative_path(); folder = folder.parent_path()) {
    const DirectoryLayout layout(folder.string());
    if (std::filesystem::exists(layout.meta_properties, ignored)) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("{} is inside the data directory {}, and would be lost with it; "
                               "back up to another disk or to s3://BUCKET/PREFIX",
                               url, layout.root));
    }
  }
  return {};
}

// Only a conditional write keeps two concurrent backups from completing under one id.
Status check_backup_store(ObjectStore& store, const BackupTransferOptions& options) {
  WEIR_TRY(check_outside_data_directory(store.url()));
  Rng rng(entropy_seed());
  const Status checked =
      backup::with_backoff(options, [&] { return check_conditional_writes(store, rng); });
  // Credentials that cannot delete the probe suffice for a backup, which reports any other refusal.
  return !checked.ok() && checked.error().code() == Errc::kUnauthorized ? Status() : checked;
}

}  // namespace

Result<BackupResult> back_up_cluster(const std::string& bootstrap_servers,
                                     const KafkaOptions& client, ObjectStore& store,
                                     const BackupOptions& options) {
  WEIR_TRY_ASSIGN(const auto config, kafka::ClientConfig::parse(bootstrap_servers, client));
  WEIR_TRY_ASSIGN(auto security, admin::ClientSecurity::of(config));
  std::string list = config.bootstrap_servers;
  std::ranges::replace(list, ',', ' ');
  std::istringstream in(list);
  std::vector<std::string> addresses;
  for (std::string address; in >> address;) {
    addresses.push_back(address);
  }
  admin::RemoteBackupSource source(std::move(addresses), std::move(security), config.api_timeout);
  const auto watch = watch_silence(bootstrap_servers, client);
  WEIR_TRY(check_backup_store(store, options.transfer));
  return backup::run_backup(source, store, options);
}

Result<BackupResult> back_up_directory(const std::string& path, ObjectStore& store,
                                       const BackupOptions& options) {
  admin::RemoteBackupSource source(
      {std::string(admin::Channel::kUnixPrefix) + join_path(path, kAttachSocket)}, {},
      std::chrono::seconds(60));
  WEIR_TRY(check_backup_store(store, options.transfer));
  return backup::run_backup(source, store, options);
}

}  // namespace weir::log
