# shellcheck shell=sh
# Puts the tools that scripts/setup has installed first on PATH. To use them in your shell: . scripts/environment.sh
weir_tools=${XDG_CACHE_HOME:-$HOME/.cache}/weir/toolchain/bin
if [ -d "$weir_tools" ] && [ "${PATH%%:*}" != "$weir_tools" ]; then
  export PATH="$weir_tools:$PATH"
fi
unset weir_tools
