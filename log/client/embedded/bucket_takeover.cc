#include "log/client/embedded/bucket_takeover_copy.h"
#include "log/directory/bucket_lease.h"
#include "log/directory/membership.h"
#include "log/directory/meta_properties.h"
#include "log/storage/remote/remote_offsets.h"

#include <weir/log/bucket_takeover.h>
#include <weir/log/object_stores.h>

#include <fmt/format.h>

namespace weir::log {
namespace {

Result<std::shared_ptr<ObjectStore>> open_bucket_of(FileSystem& files,
                                                    const DirectoryLayout& layout,
                                                    std::string url) {
  if (url.empty()) {
    WEIR_TRY_ASSIGN(const RemoteCheckpoint recorded,
                    read_remote_checkpoint(files, join_path(layout.wal, kRemoteOffsetsName)));
    url = recorded.url;
  }
  if (url.empty()) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("{} has recorded no bucket; specify the URL", layout.root));
  }
  return open_object_store(url, {.files = &files});
}

}  // namespace

Result<std::string> take_over_bucket(const std::string& path, const TakeoverOptions& options) {
  FileSystem& files = options.files != nullptr ? *options.files : posix_file_system();
  const DirectoryLayout layout(path);
  Result<std::string> text = read_file(files, layout.meta_properties);
  if (!text.ok()) {
    return std::move(text).error().with_context(fmt::format("{} is not a data directory", path));
  }
  WEIR_TRY_ASSIGN(const MetaProperties self, MetaProperties::parse(*text, layout.meta_properties));
  std::shared_ptr<ObjectStore> opened;
  ObjectStore* given = options.store;
  if (given == nullptr) {
    WEIR_TRY_ASSIGN(opened, open_bucket_of(files, layout, options.remote_url));
    given = opened.get();
  }
  ObjectStore& store = *given;
  // The nodes of a cluster catch up when they are elected.
  WEIR_TRY_ASSIGN(const std::optional<Membership> membership, read_membership(files, layout));
  OlderCopy copy(files, path, store, options);
  WEIR_TRY(membership ? Status() : copy.check());
  WEIR_TRY_ASSIGN(BucketOwner found, read_cluster_object(store));
  Rng rng(entropy_seed());
  WEIR_TRY(BucketLease(store, files, layout.wal, self.directory_id)
               .take_over(std::move(found), self.cluster_id, rng));
  // Only now, because the previous owner could upload until here.
  WEIR_TRY(membership ? Status() : copy.catch_up());
  return store.url();
}

}  // namespace weir::log
