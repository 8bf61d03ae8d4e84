// The source of a target that exists to own a precompiled header.
