#include "apps/lib/import/postgres/topic_names.h"

#include <weir/runtime/crc32c.h>

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

namespace weir::importing {
namespace {

constexpr std::size_t kTopicBytesMax = 249;
constexpr std::size_t kTopicSuffixBytes = 9;

bool is_plain_in_topic(char byte) {
  return static_cast<unsigned char>(byte) <= 127 &&
         (std::isalnum(byte) != 0 || byte == '_' || byte == '-');
}

std::string short_topic(const std::string& import_name, const PublishedTable& table) {
  std::string topic = fmt::format("{}.{}.{}", import_name, table.schema, table.name);
  std::ranges::replace_if(
      topic, [](char byte) { return byte != '.' && !is_plain_in_topic(byte); }, '_');
  return topic.substr(0, kTopicBytesMax);
}

}  // namespace

std::vector<std::string> topics_of_tables(const std::string& import_name,
                                          const std::vector<PublishedTable>& tables,
                                          const SourcePosition& position) {
  std::map<std::string, int> claims;
  for (const PublishedTable& table : tables) {
    ++claims[short_topic(import_name, table)];
  }
  std::vector<std::string> topics;
  for (const PublishedTable& table : tables) {
    const std::string topic = short_topic(import_name, table);
    const std::string distinct = fmt::format(
        "{}-{:08x}", topic.substr(0, kTopicBytesMax - kTopicSuffixBytes), crc32c(table.sql()));
    bool owns = claims[topic] == 1;
    if (const auto known = position.tables.find(topic); known == position.tables.end()) {
      owns = owns || std::ranges::all_of(table.schema + table.name, is_plain_in_topic);
    } else if (known->second.form.table.empty()) {
      owns = owns || known->second.digest.is_of(table);
    } else {
      owns = known->second.form.table == table.sql();
    }
    topics.push_back(owns && !position.tables.contains(distinct) ? topic : distinct);
  }
  return topics;
}

}  // namespace weir::importing
