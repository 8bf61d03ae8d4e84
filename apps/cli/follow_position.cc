#include "apps/cli/follow_position.h"

#include "apps/cli/topic_reader.h"
#include "apps/lib/input/ascii.h"

#include <weir/runtime/crc32c.h>
#include <weir/runtime/internal/topic_adoption.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <filesystem>
#include <sstream>
#include <utility>

namespace weir::cli {
namespace {

constexpr int kPositionVersion = 1;

}  // namespace

FollowPosition::FollowPosition(Backend& log, log::Producer& producer, TopicDescription topic,
                               std::string key)
    : log_(log),
      producer_(producer),
      topic_(std::move(topic)),
      key_(std::move(key)),
      tag_(fmt::format("{:08x}:", crc32c(key_))) {}

Result<FollowPosition> FollowPosition::open(Backend& log, log::Producer& producer,
                                            const std::string& topic, const std::string& path) {
  WEIR_TRY(internal::create_or_adopt_topic(
      log.admin(),
      {kTopic,
       1,
       {{"cleanup.policy", "compact"}, {"segment.bytes", "1048576"}, {"weir.ordered", "true"}}},
      internal::Adoption::kCorrect));
  // The file name is not resolved: it may be a link that rotation redirects.
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(path, error);
  const std::filesystem::path directory = std::filesystem::canonical(absolute.parent_path(), error);
  if (error) {
    return Error(Errc::kIo, fmt::format("cannot resolve the path: {}", error.message()));
  }
  // With the topic id in the key, a recreated topic receives the whole file.
  WEIR_TRY_ASSIGN(TopicDescription description, log.admin().describe_topic(topic));
  std::string key =
      fmt::format("{} {}", description.id.to_string(), (directory / absolute.filename()).string());
  return FollowPosition(log, producer, std::move(description), std::move(key));
}

Status FollowPosition::restore() {
  WEIR_TRY_ASSIGN(const auto reader, TopicReader::open(log_, kTopic));
  WEIR_TRY(reader->update_to_end([this](const RecordView& record) {
    if (record.key.view_or_empty() == key_) {
      saved_ = record.value.view_or_empty();
    }
    return Status();
  }));
  if (saved_.empty()) {
    return {};
  }
  const std::size_t line_end = saved_.find('\n');
  columns_ = line_end == std::string::npos ? "" : saved_.substr(line_end + 1);
  std::istringstream in(saved_.substr(0, line_end));
  int version = 0;
  in >> version >> mark_.size >> mark_.checksum >> mark_.inode >> mark_.modified_ns >> line_;
  for (std::int64_t offset = 0; in >> offset;) {
    offsets_.push_back(offset);
  }
  if (version != kPositionVersion || offsets_.empty() || !in.eof()) {
    return Error(Errc::kCorrupt, fmt::format("cannot read the saved position in topic {}; delete "
                                             "that topic to send the file again from its start",
                                             kTopic));
  }
  offsets_.resize(static_cast<std::size_t>(topic_.partitions));
  for (std::int32_t i = 0; i < topic_.partitions; ++i) {
    WEIR_TRY(find_sent_lines(PartitionId(i), Offset(offsets_[static_cast<std::size_t>(i)])));
  }
  advance(line_);
  return {};
}

Status FollowPosition::find_sent_lines(PartitionId partition, Offset from) {
  const TopicPartition name{topic_.name, partition};
  WEIR_TRY_ASSIGN(const PartitionOffsets range, log_.admin().offsets(name));
  if (from > range.log_end) {
    return Error(
        Errc::kCorrupt,
        fmt::format("{} ends at offset {}, but the file was sent up to offset {}: quotes were "
                    "lost, for example in a power failure with weir.durability=memory; to count "
                    "the file from its start, use a new --input, --output and --application-id, or "
                    "delete topic {} to send it again and count the surviving quotes twice",
                    name.to_string(), range.log_end.value(), from.value(), kTopic));
  }
  WEIR_TRY_ASSIGN(const auto source, log_.make_source({}));
  WEIR_TRY(source->assign({name}));
  WEIR_TRY(source->seek(0, std::max(from, range.log_start)));
  while (source->position(0) < range.log_end) {
    WEIR_TRY_ASSIGN(const auto blocks, poll_before(*source, 0, range.log_end));
    for (const RecordBlock& block : blocks) {
      WEIR_TRY(block.status);
      for (const RecordView& record : block.records) {
        const ByteView origin =
            record.headers.last(kHeader).value_or(NullableBytes()).view_or_empty();
        if (record.offset >= from && origin.starts_with(tag_)) {
          ahead_.insert(
              static_cast<std::uint64_t>(whole_number(origin.substr(tag_.size())).value_or(0)));
        }
      }
    }
  }
  return {};
}

void FollowPosition::advance(std::uint64_t line) {
  line_ = std::max(line_, line);
  ahead_.erase(ahead_.begin(), ahead_.upper_bound(line_));
}

void FollowPosition::reset() {
  line_ = 0;
  ahead_.clear();
}

Status FollowPosition::save(const FileMark& mark) {
  WEIR_TRY(producer_.flush());
  mark_ = mark;
  // Lines that are ahead must be found again after another crash, so they keep the old offsets.
  if (ahead_.empty()) {
    offsets_.clear();
    for (std::int32_t i = 0; i < topic_.partitions; ++i) {
      WEIR_TRY_ASSIGN(const PartitionOffsets range,
                      log_.admin().offsets({topic_.name, PartitionId(i)}));
      offsets_.push_back(range.log_end.value());
    }
  }
  const std::string value =
      fmt::format("{} {} {} {} {} {} {}\n{}", kPositionVersion, mark.size, mark.checksum,
                  mark.inode, mark.modified_ns, line_, fmt::join(offsets_, " "), columns_);
  if (value == saved_) {
    return {};
  }
  log::ProducerRecord record;
  record.topic = kTopic;
  record.key = ByteView(key_);
  record.value = ByteView(value);
  WEIR_TRY(producer_.send_sync(record).status());
  saved_ = value;
  return {};
}

}  // namespace weir::cli
