#pragma once

#include "log/directory/directory_layout.h"

#include <weir/runtime/file_system.h>

#include <string>

namespace weir::log {

// Whose a folder is, before anything in it is changed: ours, nobody's (then it is made, or empty
// but for what a first start left that was cut short), or another program's. A log directory of
// Apache Kafka has a meta.properties, too; ours is known by how it is written, or by what stands in
// wal/. One of ours whose whole log/ was removed is emptied: it begins anew.
// Errors: kInvalidArgument (another program's; a file), kNotFound (read only, and nothing there),
// kLocked (another process empties it), kIo.
Status check_owner(FileSystem& files, const DirectoryLayout& layout, bool read_only);

// What a lock of this process says.
std::string lock_holder();

// For a reader that opened the directory with this id. Errors: kNotFound if it has since been
// removed or replaced by another one.
Status check_same_directory(FileSystem& files, const DirectoryLayout& layout, const Uuid& id);

}  // namespace weir::log
