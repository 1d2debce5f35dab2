/** The line about the random runs of `synod check` and `synod simulate`. */
import type * as Walks from "../../../lab/checker/Walks.js"

export const walksLine = ({ isFailed, seed, steps, undecided, walks }: Walks.Coverage): string =>
  `${walks} random ${walks === 1 ? "run" : "runs"} with ${steps} steps (seed ${seed})` +
  (isFailed
    ? `. The last one has failed; --walks ${walks} --seed ${seed} repeats it`
    : undecided > 0
    ? `. ${undecided} ended without the claimed progress, which may yet come; \`synod simulate\` judges such runs`
    : ". None has failed")
