#include "apps/lib/import/postgres/source_position.h"

#include <weir/runtime/crc32c.h>
#include <weir/runtime/json_text.h>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>

namespace weir::importing {
namespace {

using nlohmann::json;

constexpr int kSourcePositionVersion = 1;
// Versions 0.6 and 0.7 wrote it during a repair. The members are the same.
constexpr int kRepairingPositionVersion = 2;
constexpr FactsDigest TableDigest::* kDigestLists[] = {
    &TableDigest::membership, &TableDigest::columns, &TableDigest::column_versions,
    &TableDigest::type_definitions, &TableDigest::partitions};

json details_to_json(const TableDigest::Details& details) {
  json out = {details.forms.count,         details.forms.checksum,
              details.type_versions.count, details.type_versions.checksum,
              details.key_constraint,      details.money_scale};
  for (const TablePartition& partition : details.partitions) {
    out.insert(out.end(), {partition.oid, partition.storage, partition.version});
  }
  return out;
}

TableDigest::Details details_from_json(const json& in) {
  TableDigest::Details details{{in.at(0).get<std::size_t>(), in.at(1)},
                               {in.at(2).get<std::size_t>(), in.at(3)},
                               in.at(4),
                               in.at(5),
                               {}};
  for (std::size_t i = 6; i < in.size(); i += 3) {
    details.partitions.push_back({in.at(i), in.at(i + 1), in.at(i + 2)});
  }
  return details;
}

template <class T>
void put_unless_default(json& out, const char* name, const T& value) {
  if (value != T()) {
    out[name] = value;
  }
}

json table_to_json(const TablePosition& table) {
  json digest = json::array({table.digest.storage});
  for (const auto list : kDigestLists) {
    digest.push_back((table.digest.*list).count);
    digest.push_back((table.digest.*list).checksum);
  }
  json out = {{"table", table.form.table}, {"key", table.form.key_types}, {"digest", digest}};
  put_unless_default(out, "canonical", table.form.key_text == KeyText::kCanonical);
  put_unless_default(out, "hasInserts", table.form.has_inserts);
  put_unless_default(out, "hasGap", table.has_gap);
  put_unless_default(out, "differs", table.differs);
  put_unless_default(out, "lacking", table.lacking);
  put_unless_default(out, "unknownMarks", table.unknown_marks);
  put_unless_default(out, "unknownPartitions", table.unknown_partitions);
  if (table.digest.details) {
    out["details"] = details_to_json(*table.digest.details);
  }
  if (table.copy) {
    out["copiesFrom"] = table.copies_all() ? 0 : 1;
    out["cursor"] = table.copy->cursor;
    put_unless_default(out, "copiesPartitions", table.copy->partitions);
  }
  if (table.prune_part) {
    out["prunePart"] = *table.prune_part;
  }
  if (table.copied) {
    const SourceSnapshot& snapshot = table.copied->snapshot;
    out["copied"] = {snapshot.oldest, snapshot.end, snapshot.open, table.copied->end};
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
  table.form = {in.value("table", ""), in.at("key"),
                in.value("canonical", false) ? KeyText::kCanonical : KeyText::kVerbatim,
                in.value("hasInserts", false)};
  const json& digest = in.at("digest");
  std::size_t next = 0;
  digest.at(next++).get_to(table.digest.storage);
  for (const auto list : kDigestLists) {
    digest.at(next++).get_to((table.digest.*list).count);
    digest.at(next++).get_to((table.digest.*list).checksum);
  }
  if (in.contains("details")) {
    table.digest.details = details_from_json(in.at("details"));
  }
  if (in.contains("copiesFrom")) {
    in.at("cursor").get_to(table.copy.emplace().cursor);
    table.copy->partitions = in.value("copiesPartitions", table.copy->partitions);
  }
  if (in.contains("prunePart")) {
    in.at("prunePart").get_to(table.prune_part.emplace());
  }
  if (in.contains("copied")) {
    const json& copied = in.at("copied");
    table.copied = {{copied.at(0).get<Xid>(), copied.at(1), copied.at(2)}, copied.at(3)};
  }
  table.has_gap = in.value("hasGap", false);
  table.differs = in.value("differs", false);
  table.lacking = in.value("lacking", table.lacking);
  table.unknown_marks = in.value("unknownMarks", table.unknown_marks);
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

FactsDigest membership_digest(const PublishedTable& table, std::uint32_t storage) {
  std::string fact = table.facts.membership;
  if (const std::size_t at = fact.find('@'); at != std::string::npos) {
    fact.replace(at, 1, std::to_string(storage));
  }
  return FactsDigest::of({&fact, 1});
}

FactsDigest partitions_digest(std::span<const TablePartition> partitions) {
  std::vector<std::string> facts;
  for (const TablePartition& partition : partitions) {
    facts.push_back(fmt::format("{} {} {}", partition.oid, partition.storage, partition.version));
  }
  return FactsDigest::of(facts);
}

TableDigest TableDigest::of(const PublishedTable& table) {
  const TableFacts& facts = table.facts;
  const bool lists_partitions = table.partitions.size() <= kListedPartitionsMax;
  return {.membership = membership_digest(table, facts.storage),
          .storage = facts.storage,
          .columns = FactsDigest::of(facts.columns),
          .column_versions = FactsDigest::of(facts.column_versions),
          .type_definitions = FactsDigest::of(facts.type_definitions),
          .partitions = partitions_digest(table.partitions),
          .details = Details{FactsDigest::of(facts.forms), FactsDigest::of(facts.type_versions),
                             table.key.constraint, facts.money_scale,
                             lists_partitions ? table.partitions : std::vector<TablePartition>()}};
}

// Topic names need no escapes.
bool PositionEncoder::update(const std::string& topic, const TablePosition& table) {
  std::string now = fmt::format(R"(,"{}":{})", topic, table_to_json(table).dump());
  std::string& member = members_[topic];
  if (now == member) {
    return false;
  }
  joined_.erase(joined_.find(member), member.size()).insert(0, now);
  member = std::move(now);
  return true;
}

bool PositionEncoder::update_all(const SourcePosition& position) {
  const auto is_gone = [&position](const auto& member) {
    return !position.tables.contains(member.first);
  };
  bool has_changed = std::ranges::any_of(members_, is_gone);
  if (has_changed) {
    *this = {};
  }
  for (const auto& [topic, table] : position.tables) {
    has_changed |= update(topic, table);
  }
  return has_changed;
}

std::string PositionEncoder::encode(const SourcePosition& position) const {
  const std::string_view tables = std::string_view(joined_).substr(joined_.empty() ? 0 : 1);
  std::string text = fmt::format(
      R"({{"postgres":{},"slot":{},"system":{},"timeline":{},"lsn":{},"commit":[{},{}],)"
      R"("horizon":{},"tables":{{)",
      kSourcePositionVersion, json_string(position.slot), json_string(position.system_id),
      position.timeline, position.lsn, position.last_commit.lsn, position.last_commit.time,
      position.horizon);
  text.reserve(text.size() + tables.size() + 2);
  text.append(tables).append("}}");
  return text;
}

Result<SourcePosition> SourcePosition::decode(const std::string& text) {
  try {
    const json in = json::parse(text);
    if (in.at("postgres") != kSourcePositionVersion &&
        in.at("postgres") != kRepairingPositionVersion) {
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
    position.horizon = in.value("horizon", Xid{0});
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
