#include "apps/lib/export/core/cell_text.h"
#include "apps/lib/export/files/export_directory.h"
#include "apps/lib/export/files/line_encoder.h"
#include "apps/lib/export/files/staged_files.h"

#include <weir/export/file_destination.h>

#include <fmt/format.h>

#include <filesystem>
#include <map>
#include <utility>

namespace weir {
namespace exporting {
namespace {

// Records that are spread over more folders are committed early.
constexpr std::size_t kFilesPerCommitMax = 1000;

class FileDestination final : public ExportDestination {
 public:
  FileDestination(FileDestinationOptions options, FileSystem& files)
      : options_(std::move(options)), files_(files), staged_(files) {}

  std::string name() const override { return "directory " + options_.directory; }
  std::string location(const std::string& /*topic*/) const override {
    std::error_code ignored;  // open() reports a path that cannot be used
    const std::filesystem::path folder = std::filesystem::absolute(options_.directory, ignored);
    return "directory " + (folder / "").lexically_normal().parent_path().string();
  }
  Duration commit_interval() const override { return options_.roll_interval; }
  bool accepts_redrives() const override { return true; }

  Result<std::optional<ExportPosition>> open(const std::string& topic) override {
    if (options_.directory.empty()) {
      return Error(Errc::kInvalidConfig, "the export's directory is empty; name one");
    }
    WEIR_TRY(make_encoder({}).status());  // before the directory is created
    staged_.clear();
    current_.clear();
    if (directory_ == nullptr || directory_->topic() != topic) {
      WEIR_TRY_ASSIGN(directory_,
                      ExportDirectory::open(
                          files_, options_.directory, topic,
                          std::string(kFileExtensions.at(std::to_underlying(options_.format)))));
    }
    WEIR_TRY_ASSIGN(const std::optional<FileCommit> last, directory_->recover());
    next_ = last.value_or(FileCommit());
    next_.files.clear();
    WEIR_TRY_ASSIGN(encoder_, make_encoder(next_.members));
    return last ? std::optional(last->position) : std::nullopt;
  }

  Result<Written> write(std::span<const ExportRecord> records) override {
    Written written;
    while (written.records < records.size() && !written.wants_commit) {
      line_.clear();
      if (const Status encoded = encoder_->encode(records.subspan(written.records), line_);
          !encoded.ok()) {
        return written.records == 0 ? Result<Written>(encoded.error()) : written;
      }
      const ExportRecord& record = records[written.records];
      WEIR_TRY_ASSIGN(const std::size_t file,
                      file_for(record.window ? record.window->local_start : record.timestamp));
      WEIR_TRY(staged_.append(file, line_));
      ++written.records;
      written.wants_commit =
          staged_.size(file) >= options_.roll_bytes || next_.files.size() >= kFilesPerCommitMax;
    }
    return written;
  }

  Status commit(const ExportPosition& position) override {
    WEIR_TRY(staged_.sync());
    for (const std::string& file : next_.files) {
      WEIR_TRY(encoder_->convert(files_, directory_->staged_path(file)));
    }
    next_.position = position;
    next_.members = encoder_->members();
    WEIR_TRY(directory_->commit(next_));
    next_.files.clear();
    staged_.clear();
    current_.clear();
    return {};
  }

 private:
  using Folders = FileDestinationOptions::Folders;
  struct Current {
    std::size_t file = 0;
    std::size_t header_bytes = 0;
  };

  Result<std::unique_ptr<LineEncoder>> make_encoder(const std::vector<std::string>& members) const {
    using enum FileDestinationOptions::Format;
    if (options_.format == kParquet) {
      return make_parquet_encoder(options_, members);
    }
    return options_.format == kCsv ? make_csv_encoder(options_.metadata_prefix, members)
                                   : make_json_lines_encoder();
  }

  // Starts a new file if the folder has none, or if the columns have changed.
  Result<std::size_t> file_for(Timestamp time) {
    const std::int64_t length = options_.folders == Folders::kHour ? 3'600'000 : 86'400'000;
    const std::int64_t period = options_.folders == Folders::kNone || time < 0 ? -1 : time / length;
    const std::string_view header = encoder_->header();
    const auto [entry, is_new] = current_.try_emplace(period);
    if (is_new || entry->second.header_bytes != header.size()) {
      WEIR_TRY_ASSIGN(std::string file, directory_->new_file(folder_for(time), next_.next_file++));
      entry->second = {staged_.add(directory_->staged_path(file)), header.size()};
      next_.files.push_back(std::move(file));
      WEIR_TRY(staged_.append(entry->second.file, header));
    }
    return entry->second.file;
  }

  std::string folder_for(Timestamp time) const {
    if (options_.folders == Folders::kNone) {
      return {};
    }
    std::string day = "unknown";
    std::string hour = day;
    if (time >= 0) {
      std::string text;
      append_iso_time(time, text);
      day = text.substr(0, text.find('T'));
      hour = text.substr(day.size() + 1, 2);
    }
    return options_.folders == Folders::kDay ? fmt::format("dt={}/", day)
                                             : fmt::format("dt={}/hr={}/", day, hour);
  }

  const FileDestinationOptions options_;
  FileSystem& files_;
  std::unique_ptr<ExportDirectory> directory_;
  std::unique_ptr<LineEncoder> encoder_;
  StagedFiles staged_;
  FileCommit next_;
  std::map<std::int64_t, Current> current_;  // by day or hour since 1970
  std::string line_;
};

}  // namespace
}  // namespace exporting

std::unique_ptr<ExportDestination> make_file_destination(FileDestinationOptions options,
                                                         FileSystem& files) {
  while (options.directory.size() > 1 && options.directory.ends_with('/')) {
    options.directory.pop_back();
  }
  return std::make_unique<exporting::FileDestination>(std::move(options), files);
}

}  // namespace weir
