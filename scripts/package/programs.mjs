/**
 * The programs in dist/cli, and their sources. All files of the command are in that one folder, because it starts each
 * thread or process from a file beside the present one.
 */
export const programs = {
  "cli/main": "src/cli/main.ts",
  "cli/bankNode": "src/cli/internal/demo/bankNode.ts",
  "cli/checkWorker": "src/cli/internal/check/checkWorker.ts",
  "cli/graphThread": "src/cli/internal/graph/graphThread.ts",
  "cli/seedWorker": "src/cli/internal/simulate/seedWorker.ts",
  "cli/sortThread": "src/cli/internal/sort/sortThread.ts",
  // for scripts/kill-rounds.mjs
  "cli/workload": "src/cli/internal/demo/workload.ts"
}
