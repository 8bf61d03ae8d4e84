#pragma once

#include <rocksdb/db.h>
#include <rocksdb/version.h>

#include <memory>

namespace weir::state {

// Calls `open` with the last argument of DB::Open(), whose type depends on the version of RocksDB,
// and leaves the database in `db`.
template <class Open>
rocksdb::Status open_rocksdb(std::unique_ptr<rocksdb::DB>& db, const Open& open) {
#if ROCKSDB_MAJOR >= 10
  return open(&db);
#else
  rocksdb::DB* opened = nullptr;
  rocksdb::Status status = open(&opened);
  db.reset(opened);
  return status;
#endif
}

}  // namespace weir::state
