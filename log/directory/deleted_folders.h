#pragma once

#include <weir/runtime/file_system.h>
#include <weir/runtime/types.h>

#include <string>
#include <string_view>

// The folder of a deleted partition is renamed before it is removed, so that a crash leaves nothing
// that looks like a partition.

namespace weir::log {

// "orders-3.<topic id>-delete". As in Kafka, the topic is shortened to keep this within 255 bytes.
std::string deleted_folder_name(const TopicPartition& name, const Uuid& topic_id);
bool is_deleted_folder_name(std::string_view folder);

// Renames the partition's folder in `log_folder`, if there is one, and returns the new path. The
// caller syncs `log_folder`.
Result<std::string> mark_folder_deleted(FileSystem& files, const std::string& log_folder,
                                        const TopicPartition& name, const Uuid& topic_id);
// Removes a renamed folder; of a symbolic link, only the link. A failure is logged, and the next
// start retries.
void remove_deleted_folder(FileSystem& files, const std::string& path);
// Both steps, with the sync between them.
Status delete_partition_folder(FileSystem& files, const std::string& log_folder,
                               const TopicPartition& name, const Uuid& topic_id);

}  // namespace weir::log
