#include "apps/lib/main/unsynced_files.h"

#include <utility>

namespace weir::main_program {
namespace {

class UnsyncedFile final : public File {
 public:
  explicit UnsyncedFile(std::shared_ptr<File> file) : file_(std::move(file)) {}

  Status sync() override { return {}; }

  Result<std::size_t> read_at(std::uint64_t position, std::span<char> out) override {
    return file_->read_at(position, out);
  }
  Status write_at(std::uint64_t position, ByteView bytes) override {
    return file_->write_at(position, bytes);
  }
  Result<std::uint64_t> size() override { return file_->size(); }
  Status truncate(std::uint64_t size) override { return file_->truncate(size); }
  Status reserve(std::uint64_t size) override { return file_->reserve(size); }
  Status allocate(std::uint64_t size) override { return file_->allocate(size); }
  const std::string& path() const override { return file_->path(); }

 private:
  std::shared_ptr<File> file_;
};

class UnsyncedFiles final : public FileSystem {
 public:
  Result<std::shared_ptr<File>> open(const std::string& path, OpenMode mode) override {
    WEIR_TRY_ASSIGN(std::shared_ptr<File> file, files_.open(path, mode));
    return std::shared_ptr<File>(std::make_shared<UnsyncedFile>(std::move(file)));
  }
  Status sync_directory(const std::string& /*path*/) override { return {}; }
  Status sync_disk(const std::string& /*path*/) override { return {}; }

  Status rename(const std::string& from, const std::string& to) override {
    return files_.rename(from, to);
  }
  Status remove_file(const std::string& path) override { return files_.remove_file(path); }
  Status remove_directory(const std::string& path) override {
    return files_.remove_directory(path);
  }
  Status create_directories(const std::string& path) override {
    return files_.create_directories(path);
  }
  Result<std::vector<DirectoryEntry>> list(const std::string& path) override {
    return files_.list(path);
  }
  Result<FileInfo> info(const std::string& path) override { return files_.info(path); }
  Result<DiskSpace> disk_space(const std::string& path) override { return files_.disk_space(path); }
  Result<std::unique_ptr<FileLock>> lock(const std::string& path,
                                         std::string_view holder) override {
    return files_.lock(path, holder);
  }
  Result<std::unique_ptr<SharedMapping>> map(const std::string& path, std::size_t size,
                                             bool writable) override {
    return files_.map(path, size, writable);
  }
  void submit(IoRequest request, std::function<void(Status)> done) override {
    files_.submit(std::move(request), std::move(done));
  }

 private:
  FileSystem& files_ = posix_file_system();
};

}  // namespace

FileSystem& unsynced_files() {
  static UnsyncedFiles files;
  return files;
}

}  // namespace weir::main_program
