#pragma once

#include "log/directory/cleaner_service.h"
#include "log/directory/log_manager.h"

#include <string>
#include <vector>

namespace weir::log {

// Removes the folders of deleted topics, both after a deletion and at startup.
//
// Threading: calls are serialized by the LocalController's lock, or made during startup.
//            remove_renamed() is thread-safe.
class TopicFolders {
 public:
  TopicFolders(const DirectoryContext& context, const MetadataCache& cache, LogManager& logs,
               CleanerService& cleaning)
      : context_(context), cache_(cache), logs_(logs), cleaning_(cleaning) {}

  // Closes the partitions of a deleted topic and renames their folders, so that a new topic of the
  // same name cannot adopt them. Returns the new paths.
  Result<std::vector<std::string>> rename_deleted(const TopicDescription& removed);
  // Whatever cannot be removed is left for the next start.
  void remove_renamed(const TopicDescription& removed,
                      const std::vector<std::string>& folders) const;
  // Retries the removal of the folders of a deleted topic that had the name of `spec`.
  Status remove_leftovers(const TopicSpec& spec);
  // Whether a folder of a deleted topic may still have its original name. Only the metadata log can
  // then tell that it is obsolete.
  bool has_leftovers() const { return has_leftovers_; }

  // Completes deletions that a crash interrupted, and logs unknown entries of the log folder.
  Status sweep();

 private:
  // False if the folder does not belong to this log.
  bool sweep_folder(const std::string& folder);
  // Removes the entries of `folder` whose names begin with the id of no topic.
  void sweep_by_topic_id(const std::string& folder);

  const DirectoryContext& context_;
  const MetadataCache& cache_;
  LogManager& logs_;
  CleanerService& cleaning_;
  bool has_leftovers_ = false;
};

}  // namespace weir::log
