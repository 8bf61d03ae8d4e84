#pragma once

#include <weir/runtime/file_system.h>
#include <weir/runtime/result.h>

#include <rocksdb/io_status.h>
#include <rocksdb/status.h>

#include <cstdint>
#include <string>
#include <string_view>

namespace weir::state {

// RocksDB's answer as ours; `doing` names the call and its object.
Status to_status(const rocksdb::Status& status, std::string_view doing);
Error to_error(const rocksdb::Status& status, std::string_view doing);
// Ours as RocksDB's, for the file system adapter.
rocksdb::IOStatus to_io_status(const Error& error);
rocksdb::IOStatus to_io_status(const Status& status);

// Adds to an error how to recover from damage to the database in `path`. That is left to the user
// because a checkpoint is the only copy of the state if its changelog was deleted.
Error with_recovery_advice(const Error& error, std::string_view path);
// The size of the files in a directory, as far as it can be read.
std::uint64_t directory_bytes(weir::FileSystem& files, const std::string& path);
// For kNoSpace, says how much space the database in `path` needs to take `new_bytes` of rows.
Error with_space_advice(const Error& error, weir::FileSystem& files, const std::string& path,
                        std::uint64_t new_bytes);

}  // namespace weir::state
