#include "operators/commit/schema_archive.h"

#include "operators/commit/log_scan.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace weir::internal {
namespace {

constexpr std::string_view kSchemaKeyPrefix = "schema/";

std::string schema_key(const StoredSchemas::Entry& schema) {
  return std::string(kSchemaKeyPrefix).append(schema.id);
}

Status write_schemas(Backend& log, const std::string& name,
                     const std::vector<StoredSchemas::Entry>& schemas) {
  WEIR_TRY_ASSIGN(const auto sink, log.make_sink({}));
  WEIR_TRY_ASSIGN(const SinkTopicInfo topic, sink->open_topic(name));
  for (const StoredSchemas::Entry& schema : schemas) {
    const std::string key = schema_key(schema);
    const RecordRef record{.key = ByteView(key), .value = ByteView(schema.text), .headers = {}};
    WEIR_TRY(sink->send(topic.handle, PartitionId(0), {&record, 1}));
  }
  return sink->flush().status();
}

}  // namespace

bool add_archived_schema(const RecordView& record) {
  const ByteView key = record.key.view_or_empty();
  if (!key.starts_with(kSchemaKeyPrefix)) {
    return false;
  }
  StoredSchemas::instance().add(key.substr(kSchemaKeyPrefix.size()), record.value.view());
  return true;
}

SchemaArchive::SchemaArchive(Backend& log, std::string owner, std::int32_t replication_factor)
    : log_(log), owner_(std::move(owner)), replication_factor_(replication_factor) {
  StoredSchemas::instance().attach(*this);
}

SchemaArchive::~SchemaArchive() {
  StoredSchemas::instance().detach(*this);
}

Result<std::set<std::string>> SchemaArchive::load_keys(const std::string& topic) const {
  std::set<std::string> keys;
  const auto visit = [&](PartitionId /*partition*/, const RecordView& record) -> Result<bool> {
    if (add_archived_schema(record)) {
      keys.emplace(record.key.view());
    }
    return true;
  };
  WEIR_TRY(scan_live_entries(log_, topic, visit).status());
  return keys;
}

Status SchemaArchive::load() const {
  WEIR_TRY_ASSIGN(const std::string topic, plans_topic_of(log_.admin(), owner_));
  return load_keys(topic).status();
}

Status SchemaArchive::record() {
  if (StoredSchemas::instance().used_count() == recorded_) {
    return {};
  }
  std::vector<StoredSchemas::Entry> schemas = StoredSchemas::instance().used_after(recorded_);
  const std::size_t count = schemas.size();
  WEIR_TRY_ASSIGN(const std::string topic, plans_topic_of(log_.admin(), owner_));
  const auto write_missing = [&]() -> Status {
    WEIR_TRY_ASSIGN(const std::set<std::string> keys, load_keys(topic));
    std::erase_if(schemas, [&](const auto& schema) { return keys.contains(schema_key(schema)); });
    if (schemas.empty()) {
      return {};
    }
    WEIR_TRY(create_plans_topic(log_.admin(), topic, replication_factor_));
    return write_schemas(log_, topic, schemas);
  };
  if (Status written = write_missing(); !written.ok()) {
    return std::move(written).error().with_context("cannot record a schema in topic " + topic);
  }
  recorded_ += count;
  return {};
}

}  // namespace weir::internal
