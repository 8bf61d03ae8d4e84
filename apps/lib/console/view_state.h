#pragma once

#include <weir/runtime/thread_annotations.h>

#include <map>
#include <memory>
#include <typeindex>

namespace weir::console {

// Objects that refer to the backend of a LogView, such as caches. There is one of each type, and it
// is destroyed before the backend.
// Threading: thread-safe. The objects are used by several requests at the same time.
class ViewState {
 public:
  // `make` returns a std::shared_ptr<T>. It runs at the first call, under a lock, so it must not block.
  template <class T, class Make>
  T& get(const Make& make) {
    const MutexLock lock(mutex_);
    std::shared_ptr<void>& object = objects_[std::type_index(typeid(T))];
    if (object == nullptr) {
      object = make();
    }
    return *static_cast<T*>(object.get());
  }

 private:
  Mutex mutex_;
  // A shared_ptr remembers how to destroy its object.
  std::map<std::type_index, std::shared_ptr<void>> objects_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::console
