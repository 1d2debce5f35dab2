/** The caller with which an ask that had none is repeated as a view. A view of the gateway has no caller, and no user has this id. */
export const ownCode = ""
