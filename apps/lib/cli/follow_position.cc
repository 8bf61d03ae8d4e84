#include "apps/lib/cli/follow_position.h"

#include "apps/lib/cli/topic_reader.h"
#include "apps/lib/input/ascii.h"

#include <weir/runtime/crc32c.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <filesystem>
#include <sstream>
#include <utility>

namespace weir::cli {
namespace {

constexpr int kPositionVersion = 1;

}  // namespace

FollowPosition::FollowPosition(Backend& log, log::Producer& producer, Options options,
                               TopicDescription topic, SavedValue saved, std::string tag)
    : log_(log),
      producer_(producer),
      options_(std::move(options)),
      topic_(std::move(topic)),
      saved_(std::move(saved)),
      tag_(std::move(tag)) {}

Result<FollowPosition> FollowPosition::open(Backend& log, log::Producer& producer,
                                            Options options) {
  // The file name is not resolved: it may be a link that rotation redirects.
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(options.path, error);
  const std::filesystem::path directory = std::filesystem::canonical(absolute.parent_path(), error);
  if (error) {
    return Error(Errc::kIo, fmt::format("cannot resolve the path: {}", error.message()));
  }
  // With the topic id in the key, a recreated topic receives the whole file.
  WEIR_TRY_ASSIGN(TopicDescription description, log.admin().describe_topic(options.topic));
  const std::string key =
      fmt::format("{} {}", description.id.to_string(), (directory / absolute.filename()).string());
  WEIR_TRY_ASSIGN(SavedValue saved, SavedValue::open(log, producer, options.positions, key));
  return FollowPosition(log, producer, std::move(options), std::move(description), std::move(saved),
                        fmt::format("{:08x}:", crc32c(key)));
}

Status FollowPosition::restore() {
  WEIR_TRY(saved_.load());
  const std::string& saved = saved_.value();
  if (saved.empty()) {
    return {};
  }
  const std::size_t line_end = saved.find('\n');
  columns_ = line_end == std::string::npos ? "" : saved.substr(line_end + 1);
  std::istringstream in(saved.substr(0, line_end));
  int version = 0;
  in >> version >> mark_.size >> mark_.checksum >> mark_.inode >> mark_.modified_ns >> line_;
  for (std::int64_t offset = 0; in >> offset;) {
    offsets_.push_back(offset);
  }
  if (version != kPositionVersion || offsets_.empty() || !in.eof()) {
    return Error(Errc::kCorrupt, fmt::format("cannot read the saved position in topic {}; delete "
                                             "that topic to send the file again from its start",
                                             saved_.topic()));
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
        fmt::format(
            "{0} ends at offset {1}, but the file was sent up to offset {2}: {3} were lost, "
            "for example in a power failure with weir.durability=memory; to count the file "
            "from its start, use a new {4}, or delete topic {5} to send it again and count "
            "the surviving {3} twice",
            name.to_string(), range.log_end.value(), from.value(), options_.records,
            options_.fresh_start, saved_.topic()));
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
  return saved_.save(fmt::format("{} {} {} {} {} {} {}\n{}", kPositionVersion, mark.size,
                                 mark.checksum, mark.inode, mark.modified_ns, line_,
                                 fmt::join(offsets_, " "), columns_));
}

}  // namespace weir::cli
