# These packages come with their binaries, so pnpm need not run their install scripts.
allowBuilds:
  "@parcel/watcher": false
  esbuild: false
  lmdb: false
  msgpackr-extract: false
