/**
 * A replica keeps only the text of what a machine throws. The deterministic runtime replaces `report`, to find failed
 * assertions.
 *
 * @internal
 */
export const caught = { report: (_error: unknown, _place: string): void => {} }
