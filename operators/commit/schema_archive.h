#pragma once

#include "operators/commit/plans_topic.h"

#include <weir/runtime/backend.h>
#include <weir/state/stored_schemas.h>

#include <set>
#include <string>

namespace weir::internal {

// Adds a live record of a plans topic to StoredSchemas if it is a schema, and returns whether it is.
bool add_archived_schema(const RecordView& record);

// Keeps the schemas that stored values refer to in plans_topic_of(owner). While it exists, serdes
// can load the schemas that other processes have recorded there.
//
// Threading: record() is confined to one thread at a time; load() is thread-safe.
class SchemaArchive final : public StoredSchemas::Source {
 public:
  // `log` outlives the archive.
  SchemaArchive(Backend& log, std::string owner, std::int32_t replication_factor);
  ~SchemaArchive();
  SchemaArchive(const SchemaArchive&) = delete;
  SchemaArchive& operator=(const SchemaArchive&) = delete;

  // Makes every schema that this process has used durable. It does no I/O unless one is new.
  Status record();
  Status load() const override;

 private:
  // Like load(), and returns the keys of the schemas.
  Result<std::set<std::string>> load_keys(const std::string& topic) const;

  Backend& log_;
  std::string owner_;
  std::int32_t replication_factor_;
  std::size_t recorded_ = 0;  // of StoredSchemas::used_count()
};

}  // namespace weir::internal
