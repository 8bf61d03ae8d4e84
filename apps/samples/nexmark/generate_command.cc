#include "apps/samples/nexmark/generate_command.h"

#include "apps/lib/cli/log_handle.h"
#include "apps/lib/import/core/history_config.h"

#include <weir/log/producer.h>
#include <weir/runtime/thread_annotations.h>

#include <fmt/format.h>

#include <array>
#include <filesystem>
#include <fstream>

namespace weir::nexmark {
namespace {

struct Destination {
  std::string_view topic;
  std::string_view file;
};

// The first three are in the order of Event's alternatives.
constexpr auto kDestinations = std::to_array<Destination>({{kPersons, "person.jsonl"},
                                                           {kAuctions, "auction.jsonl"},
                                                           {kBids, "bid.jsonl"},
                                                           {kSideInput.name, "side_input.jsonl"}});
constexpr std::size_t kSideInputIndex = 3;

// Creates the topic if it is missing, and returns the number of records that were written to it.
Result<std::uint64_t> prepare_topic(Admin& admin, const std::string& name,
                                    std::int32_t partitions) {
  if (!admin.describe_topic(name).ok()) {
    WEIR_TRY(admin.create_topic({name, partitions, cli::history_config()}).status());
    return std::uint64_t{0};
  }
  WEIR_TRY_ASSIGN(const TopicDescription topic, admin.describe_topic(name));
  std::uint64_t records = 0;
  for (std::int32_t i = 0; i < topic.partitions; ++i) {
    WEIR_TRY_ASSIGN(const PartitionOffsets offsets, admin.offsets({name, PartitionId(i)}));
    records += static_cast<std::uint64_t>(offsets.high_watermark.value());
  }
  return records;
}

// A second history in the same topics would repeat the ids, and all its events would be late.
Status prepare_topics(Admin& admin, const GenerateOptions& options) {
  std::uint64_t events = 0;
  for (const Destination& destination : kDestinations) {
    WEIR_TRY_ASSIGN(const std::uint64_t records,
                    prepare_topic(admin, std::string(destination.topic), options.partitions));
    events += destination.topic == kSideInput.name ? 0 : records;
  }
  if (events != options.skip) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("the nexmark topics hold {0} events; choose another --data, or "
                             "continue them with the same options and --skip {0}",
                             events));
  }
  return {};
}

class EventWriter {
 public:
  Status open(Backend& log, const std::string& json_dir) {
    json_dir_ = json_dir;
    if (!json_dir_.empty()) {
      std::error_code ignored;  // opening the files fails too
      std::filesystem::create_directories(json_dir_, ignored);
      for (std::size_t i = 0; i < files_.size(); ++i) {
        files_[i].open(json_dir_ / kDestinations[i].file, std::ios::binary);
      }
      WEIR_TRY(flush_files());
    }
    log::ProducerOptions options;
    options.batch_size = 64 << 10;
    options.linger_ms = 1000;
    WEIR_TRY_ASSIGN(producer_, log::Producer::open(log, options));
    return {};
  }

  Status write_side_input() {
    for (Id id = 0; id < kSideInputRows; ++id) {
      value_ = fmt::format("label-{}", id * 7919 % kSideInputRows);
      write_line(kSideInputIndex, fmt::format(R"({{"id":{},"value":"{}"}})", id, value_));
      WEIR_TRY(send(kSideInputIndex, id, 0));
    }
    return {};
  }

  Status write(const Event& event) {
    return std::visit(
        [&]<class T>(const T& value) {
          value_.clear();
          Serde<T>::write(value, value_);
          write_line(event.index(), value_);
          if constexpr (std::is_same_v<T, Bid>) {
            return send(event.index(), value.auction, value.date_time);
          } else {
            return send(event.index(), value.id, value.date_time);
          }
        },
        event);
  }

  Status finish() {
    WEIR_TRY(producer_->flush());
    WEIR_TRY(flush_files());
    const MutexLock lock(mutex_);
    return delivered_;
  }

 private:
  void write_line(std::size_t destination, std::string_view line) {
    if (!json_dir_.empty()) {
      files_[destination] << line << '\n';
    }
  }

  Status send(std::size_t destination, Id key, Timestamp time) {
    std::string key_bytes;
    Serde<Id>::write(key, key_bytes);
    return producer_->send({std::string(kDestinations[destination].topic),
                            std::nullopt,
                            ByteView(key_bytes),
                            ByteView(value_),
                            time,
                            {}},
                           [this](const Result<log::RecordMetadata>& result) {
                             if (!result.ok()) {
                               const MutexLock lock(mutex_);
                               delivered_ = result.error();
                             }
                           });
  }

  Status flush_files() {
    for (std::size_t i = 0; i < files_.size() && !json_dir_.empty(); ++i) {
      if (!files_[i].flush()) {
        return Error(Errc::kIo,
                     fmt::format("cannot write {}; check the permissions and the free space",
                                 (json_dir_ / kDestinations[i].file).string()));
      }
    }
    return {};
  }

  std::filesystem::path json_dir_;
  std::array<std::ofstream, kDestinations.size()> files_;
  std::string value_;
  Mutex mutex_;
  Status delivered_ WEIR_GUARDED_BY(mutex_);
  std::unique_ptr<log::Producer> producer_;  // last, because its callbacks use the members above
};

// Returns the number of events written.
Result<std::uint64_t> write_events(Backend& log, const GenerateOptions& options) {
  WEIR_TRY(prepare_topics(log.admin(), options));
  EventWriter writer;
  WEIR_TRY(writer.open(log, options.json_dir));
  if (options.skip == 0) {
    WEIR_TRY(writer.write_side_input());
  }
  Generator generator(options.events);
  std::uint64_t written = 0;
  for (std::uint64_t number = 0; written != options.limit; ++number) {
    const std::optional<Event> event = generator.next();
    if (!event) {
      break;
    }
    if (number >= options.skip) {
      WEIR_TRY(writer.write(*event));
      ++written;
    }
  }
  WEIR_TRY(writer.finish());
  return written;
}

}  // namespace

Status generate(const cli::CommonOptions& common, const GenerateOptions& options) {
  WEIR_TRY_ASSIGN(const auto log, cli::LogHandle::open(common, cli::Access::kCreate));
  const Result<std::uint64_t> written = write_events(log->backend(), options);
  Status closed = log->close();
  WEIR_TRY(written.status());
  if (closed.ok() && !common.quiet) {
    cli::say("nexmark: wrote {}\n", cli::count_with_noun(*written, "event"));
  }
  return closed;
}

}  // namespace weir::nexmark
