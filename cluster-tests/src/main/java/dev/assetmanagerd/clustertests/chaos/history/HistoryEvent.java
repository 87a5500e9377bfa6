package dev.assetmanagerd.clustertests.chaos.history;

/** One line of a history. */
public sealed interface HistoryEvent permits Call, FaultEvent {}
