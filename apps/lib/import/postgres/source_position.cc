#include "apps/lib/import/postgres/source_position.h"

#include <weir/runtime/crc32c.h>

#include <nlohmann/json.hpp>

namespace weir::importing {
namespace {

using nlohmann::json;

constexpr int kSourcePositionVersion = 1;
constexpr FactsDigest TableDigest::* kDigestLists[] = {
    &TableDigest::membership, &TableDigest::columns, &TableDigest::column_versions,
    &TableDigest::type_definitions, &TableDigest::partitions};

json table_to_json(const TablePosition& table) {
  json digest = json::array({table.digest.storage});
  for (const auto list : kDigestLists) {
    digest.push_back((table.digest.*list).count);
    digest.push_back((table.digest.*list).checksum);
  }
  json out = {{"key", table.key_types}, {"digest", digest}};
  if (table.copies_from) {
    out["copiesFrom"] = *table.copies_from;
    out["cursor"] = table.cursor;
  }
  if (!table.unknown_partitions.empty()) {
    out["unknownPartitions"] = table.unknown_partitions;
  }
  if (table.sweep) {
    json& ends = out["sweepEnds"] = json::array();
    for (const Offset end : table.sweep->ends) {
      ends.push_back(end.value());
    }
    out["sweepPart"] = table.sweep->part;
  }
  return out;
}

TablePosition table_from_json(const json& in) {
  TablePosition table;
  in.at("key").get_to(table.key_types);
  const json& digest = in.at("digest");
  std::size_t next = 0;
  digest.at(next++).get_to(table.digest.storage);
  for (const auto list : kDigestLists) {
    digest.at(next++).get_to((table.digest.*list).count);
    digest.at(next++).get_to((table.digest.*list).checksum);
  }
  if (in.contains("copiesFrom")) {
    in.at("copiesFrom").get_to(table.copies_from.emplace());
    in.at("cursor").get_to(table.cursor);
  }
  table.unknown_partitions = in.value("unknownPartitions", table.unknown_partitions);
  if (in.contains("sweepEnds")) {
    in.at("sweepPart").get_to(table.sweep.emplace().part);
    for (const json& end : in.at("sweepEnds")) {
      table.sweep->ends.emplace_back(end.get<std::int64_t>());
    }
  }
  return table;
}

}  // namespace

FactsDigest FactsDigest::of(std::span<const std::string> facts) {
  FactsDigest digest{facts.size()};
  for (const std::string& fact : facts) {
    digest.checksum = crc32c_extend(digest.checksum, ByteView(fact.c_str(), fact.size() + 1));
  }
  return digest;
}

bool FactsDigest::is_start_of(std::span<const std::string> facts) const {
  return count <= facts.size() && of(facts.first(count)) == *this;
}

TableDigest TableDigest::of(const PublishedTable& table) {
  return {.membership = FactsDigest::of({&table.membership, 1}),
          .storage = table.storage,
          .columns = FactsDigest::of(table.columns),
          .column_versions = FactsDigest::of(table.column_versions),
          .type_definitions = FactsDigest::of(table.type_definitions),
          .partitions = FactsDigest::of(table.partitions)};
}

// ALTER TYPE ... USING and a volatile default rewrite the table. So do VACUUM FULL and TRUNCATE,
// which alter no column.
std::string_view TableDigest::silent_change(const PublishedTable& now) const {
  if (membership != FactsDigest::of({&now.membership, 1})) {
    return "it was replaced, truncated or rewritten, or its publication has changed";
  }
  if (!columns.is_start_of(now.columns) ||
      (storage != now.storage && column_versions != FactsDigest::of(now.column_versions))) {
    return "its columns have changed";
  }
  if (now.last_filled > columns.count) {
    return "it has a new column with a default";
  }
  if (!type_definitions.is_start_of(now.type_definitions)) {
    return "the type of a column has changed";
  }
  return partitions.is_start_of(now.partitions) && now.last_rewritten <= partitions.count
             ? ""
             : "its partitions have changed";
}

std::string SourcePosition::encode() const {
  json out = {{"postgres", kSourcePositionVersion},
              {"slot", slot},
              {"system", system_id},
              {"timeline", timeline},
              {"lsn", lsn},
              {"commit", {last_commit.lsn, last_commit.time}},
              {"tables", json::object()}};
  for (const auto& [topic, table] : tables) {
    out["tables"][topic] = table_to_json(table);
  }
  return out.dump();
}

Result<SourcePosition> SourcePosition::decode(const std::string& text) {
  try {
    const json in = json::parse(text);
    if (in.at("postgres") != kSourcePositionVersion) {
      return Error(Errc::kUnsupported,
                   "a newer version wrote this import's position; upgrade Weir");
    }
    SourcePosition position;
    in.at("slot").get_to(position.slot);
    in.at("system").get_to(position.system_id);
    in.at("timeline").get_to(position.timeline);
    in.at("lsn").get_to(position.lsn);
    in.at("commit").at(0).get_to(position.last_commit.lsn);
    in.at("commit").at(1).get_to(position.last_commit.time);
    for (const auto& [topic, table] : in.at("tables").items()) {
      position.tables[topic] = table_from_json(table);
    }
    return position;
  } catch (const json::exception&) {
    return Error(Errc::kInvalidConfig,
                 "the stored position is not that of a PostgreSQL source; choose another name for "
                 "the import");
  }
}

}  // namespace weir::importing
