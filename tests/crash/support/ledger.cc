#include "tests/crash/support/ledger.h"

#include <weir/operators/store_reader.h>
#include <weir/runtime/endian.h>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <utility>

namespace weir::crash {
namespace {

std::int64_t at(const Counts& counts, const std::string& word) {
  const auto found = counts.find(word);
  return found == counts.end() ? 0 : found->second;
}

TopicPartition name(const char* topic, std::int32_t partition) {
  return {topic, PartitionId(partition)};
}

}  // namespace

void Ledger::acknowledged(std::int64_t number) {
  ++acknowledged_lines_;
  if (!seen_.contains(number)) {
    unseen_.insert(number);
  }
}

void Ledger::committed(const TopicPartition& partition, Offset offset) {
  Offset& known = committed_.try_emplace(partition, Offset(0)).first->second;
  known = std::max(known, offset);
}

void Ledger::take_records(const RecordBlock& block, Offset from, std::vector<Read>& records) {
  for (const RecordView& record : block.records) {
    if (record.offset >= from) {
      records.push_back({record.offset, std::string(record.key.view_or_empty()),
                         std::string(record.value.view_or_empty())});
    }
  }
}

std::vector<Ledger::Read> Ledger::read(Backend& log, const TopicPartition& partition, Offset from) {
  std::vector<Read> records;
  const Result<PartitionOffsets> offsets = log.admin().offsets(partition);
  EXPECT_TRUE(offsets.ok()) << (offsets.ok() ? "" : offsets.error().to_string());
  if (!offsets.ok() || from >= offsets->last_stable) {
    return records;
  }
  auto source = log.make_source({.read_committed = true}).value();
  EXPECT_TRUE(source->assign({partition}).ok());
  EXPECT_TRUE(source->seek(0, from).ok());
  while (source->position(0) < offsets->last_stable) {
    const auto blocks = source->poll(Duration::zero());
    if (!blocks.ok() || blocks->empty()) {
      ADD_FAILURE() << "cannot read " << partition.to_string() << " at offset "
                    << source->position(0).value() << " of " << offsets->last_stable.value() << ": "
                    << (blocks.ok() ? "no records" : blocks.error().to_string());
      return records;
    }
    for (const RecordBlock& block : *blocks) {
      if (!block.status.ok()) {
        ADD_FAILURE() << partition.to_string() << ": " << block.status.error().to_string();
        return records;
      }
      take_records(block, from, records);
    }
  }
  return records;
}

std::map<TopicPartition, Offset> Ledger::read_committed(Backend& log) {
  std::vector<TopicPartition> partitions;
  for (std::int32_t p = 0; p < kPartitions; ++p) {
    partitions.push_back(name(kLinesTopic, p));
    partitions.push_back(name(kRepartitionTopic, p));
  }
  std::map<TopicPartition, Offset> result;
  auto group = log.make_group(kApplicationId).value();
  const auto read = group->committed(partitions);
  EXPECT_TRUE(read.ok()) << (read.ok() ? "" : read.error().to_string());
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    Offset offset(0);
    if (read.ok() && (*read)[i].has_value()) {
      offset = (*read)[i]->offset;
    }
    result[partitions[i]] = offset;
    const auto promised = committed_.find(partitions[i]);
    if (promised != committed_.end()) {
      EXPECT_GE(offset, promised->second) << "lost a commit of " << partitions[i].to_string();
    }
  }
  return result;
}

void Ledger::take_line(std::size_t partition, const Read& record) {
  std::vector<std::int64_t>& numbers = lines_[partition];
  const std::optional<std::int64_t> number = number_of(record.value);
  ASSERT_TRUE(number.has_value()) << "no line: '" << record.value << "'";
  const auto index = static_cast<std::size_t>(record.offset.value());
  if (index < numbers.size()) {
    ASSERT_EQ(numbers[index], *number)
        << "another record at offset " << index << " of partition " << partition;
    return;
  }
  ASSERT_EQ(index, numbers.size()) << "a hole in the input of partition " << partition;
  ASSERT_TRUE(numbers.empty() || numbers.back() < *number)
      << "out of order at offset " << index << " of partition " << partition;
  numbers.push_back(*number);
  EXPECT_TRUE(seen_.insert(*number).second) << "line " << *number << " is there twice";
  for (const std::string& word : words_of(record.value)) {
    ++true_counts_[word];
  }
}

void Ledger::check_lines(Backend& log, bool whole) {
  constexpr std::size_t kOverlap = 200;
  for (std::int32_t p = 0; p < kPartitions; ++p) {
    const auto index = static_cast<std::size_t>(p);
    const std::size_t known = lines_[index].size();
    const std::size_t from = whole || known < kOverlap ? 0 : known - kOverlap;
    const std::vector<Read> records =
        read(log, name(kLinesTopic, p), Offset(static_cast<std::int64_t>(from)));
    // What could be read once must be there for ever, acknowledged or not.
    EXPECT_GE(from + records.size(), known) << "records of partition " << p << " are gone";
    for (const Read& record : records) {
      take_line(index, record);
    }
  }
  std::erase_if(unseen_, [this](std::int64_t number) { return seen_.contains(number); });
  for (const std::int64_t number : unseen_) {
    ADD_FAILURE() << "acknowledged line " << number << " is lost";
  }
}

Counts Ledger::check_repartition(Backend& log, const std::map<TopicPartition, Offset>& offsets) {
  Counts unread;
  for (std::int32_t p = 0; p < kPartitions; ++p) {
    const auto index = static_cast<std::size_t>(p);
    const TopicPartition partition = name(kRepartitionTopic, p);
    const Offset end = offsets.at(partition);
    EXPECT_LE(end, log.admin().offsets(partition).value().last_stable) << partition.to_string();
    for (const Read& record : read(log, partition, std::exchange(words_settled_[index], end))) {
      ++(record.offset < end ? repartition_settled_ : unread)[record.key];
    }
    const auto lines_end = static_cast<std::size_t>(offsets.at(name(kLinesTopic, p)).value());
    if (lines_end > lines_[index].size()) {
      ADD_FAILURE() << "committed beyond the end of the input";
      return {};
    }
    for (std::size_t& i = lines_settled_[index]; i < lines_end; ++i) {
      for (const std::string& word : words_of(line_of(lines_[index][i]))) {
        ++committed_line_counts_[word];
      }
    }
  }
  // Not equal: an open transaction of one thread hides later records of the other.
  for (const auto& [word, count] : true_counts_) {
    EXPECT_LE(at(repartition_settled_, word) + at(unread, word), at(committed_line_counts_, word))
        << word;
  }
  if (!options_.has_waves) {
    return repartition_settled_;
  }
  Counts counted;
  for (const auto& [word, count] : committed_line_counts_) {
    if (count != at(unread, word)) {
      counted[word] = count - at(unread, word);
    }
  }
  return counted;
}

void Ledger::check_after_crash(Backend& log, FileSystem& files, bool whole) {
  const auto topics = log.admin().list_topics();
  ASSERT_TRUE(topics.ok());
  const bool made = std::any_of(topics->begin(), topics->end(), [](const TopicDescription& topic) {
    return topic.name == kChangelogTopic;  // the last one that is made
  });
  if (!made) {
    ASSERT_TRUE(acknowledged_lines_ == 0 && committed_.empty()) << "a topic is lost";
    return;
  }
  check_lines(log, whole);
  const std::map<TopicPartition, Offset> offsets = read_committed(log);
  if (!options_.purges) {
    const Counts expected = check_repartition(log, offsets);
    if (path_exists(files,
                    join_path(join_path(options_.state_dir, kApplicationId), "plan.binpb"))) {
      Counts store = read_store(log, files, options_.state_dir);
      EXPECT_EQ(store, expected);
      last_store_ = std::move(store);
    }
  }
}

void Ledger::check_beside(Backend& log, FileSystem& files) {
  // How much the application has counted since then, only it knows.
  const Counts store = read_store(log, files, options_.state_dir);
  for (const auto& [word, count] : last_store_) {
    EXPECT_GE(at(store, word), count) << "the store read from outside is too low for " << word;
  }
}

void Ledger::check_drained(Backend& log, FileSystem& files) {
  check_lines(log, true);
  const std::map<TopicPartition, Offset> offsets = read_committed(log);
  for (const auto& [partition, offset] : offsets) {
    const auto ends = log.admin().offsets(partition);
    ASSERT_TRUE(ends.ok());
    EXPECT_EQ(offset, ends->high_watermark) << partition.to_string() << " is not drained";
  }
  const Counts store = read_store(log, files, options_.state_dir);
  EXPECT_EQ(store, true_counts_);
  Counts output;
  for (const Read& record : read(log, name(kCountsTopic, 0), Offset(0))) {
    ASSERT_EQ(record.value.size(), sizeof(std::int64_t));
    output[record.key] = load_be<std::int64_t>(record.value.data());
  }
  EXPECT_EQ(output, store) << "the last results differ from the store";
}

Counts Ledger::read_store(Backend& log, FileSystem& files, const std::string& state_dir) {
  Counts counts;
  auto reader = StoreReader::open(
      log, files, {.state_dir = state_dir, .application_id = kApplicationId, .store = kStoreName});
  EXPECT_TRUE(reader.ok()) << (reader.ok() ? "" : reader.error().to_string());
  if (!reader.ok()) {
    return counts;
  }
  const Status scanned = (*reader)->scan({}, std::nullopt, [&](const StoreReader::Row& row) {
    counts[row.key] = load_be<std::int64_t>(row.value.data());
    return true;
  });
  EXPECT_TRUE(scanned.ok()) << (scanned.ok() ? "" : scanned.error().to_string());
  return counts;
}

}  // namespace weir::crash
